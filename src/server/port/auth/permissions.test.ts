// Tries each opcode of the permission table on a server in memory.
import { expect, it } from 'vitest';
import {
  OPCODES,
  type OpcodeName,
  type OpcodeRow,
  type OpcodeRule,
} from '../../../../test/kit/permissions/table.test-helper.ts';
import {
  everywhere,
  findSecrets,
  SECRET,
  TrialTree,
  trialsOf,
} from '../../../../test/kit/permissions/trials.test-helper.ts';
import { memberOf } from '../../../../test/kit/tenants.test-helper.ts';
import { Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import type { InstantPeer } from '../../../common/io/memory/instant-network.ts';
import { OP_BACKUP } from '../../../common/protocol/backup.ts';
import {
  encodeSubscribe,
  NO_CHECK,
  OP_ADJUST_SUBSCRIPTION,
  OP_SUBSCRIBE,
  Scope,
  SubscribeFlag,
} from '../../../common/protocol/changes.ts';
import { decodeRecord, encodeRecord } from '../../../common/protocol/codec.ts';
import { Err, Op, WatcherType } from '../../../common/protocol/constants.ts';
import { multiRequests } from '../../../common/protocol/multi.ts';
import { operations } from '../../../common/protocol/operations.ts';
import { OP_CHECK_POLICY, OP_GET_POLICY } from '../../../common/protocol/policy.ts';
import { type RecordName, records } from '../../../common/protocol/records.ts';
import { ANY_STAT, encodeWrite, type Write } from '../../../core/state/commands.test-helper.ts';
import { recordingAudit } from '../audit/audit.test-helper.ts';
import type { ServerLimits } from '../context.ts';
import { operationOf } from '../dispatch/opcodes.ts';
import { auth } from '../policy/shared.test-helper.ts';
import { type Frame, pathBody, request } from '../server.test-helper.ts';
import { TestServer } from '../test-server.test-helper.ts';

const XID = 77;
const NUMBERS: Readonly<Record<OpcodeName, number>> = {
  ...Op,
  subscribe: OP_SUBSCRIBE,
  adjustSubscription: OP_ADJUST_SUBSCRIPTION,
  backup: OP_BACKUP,
  getPolicy: OP_GET_POLICY,
  checkPolicy: OP_CHECK_POLICY,
};
const NAMES = Object.keys(OPCODES) as OpcodeName[];
const LOGINS = {
  app: auth('digest', 'app:pw'),
  super: auth('digest', 'super:admin'),
  local: auth('local', 'a token'),
};
type User = keyof typeof LOGINS;

/** Other fields are zero, false or null. */
const DEFAULTS = {
  data: Buffer.from(SECRET),
  acl: [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }],
  version: -1,
  ttl: -1,
  limit: 99,
  stat: ANY_STAT,
  counter: 9,
  label: 'cp',
  withChildren: true,
  prefixPath: '/',
  type: WatcherType.any,
};
/** Above 4 KiB, the server checks a write before it proposes it. */
const LARGE = Buffer.alloc(5_000, SECRET);
const KEEPER_READS = [
  'exists',
  'getData',
  'getChildren',
  'getChildren2',
  'filteredList',
  'listWithData',
];

interface Form {
  readonly inside?: 'multi' | 'multiRead';
  readonly isKeeper?: true;
  readonly isLarge?: true;
}

interface Case extends OpcodeRow, Form {
  readonly name: OpcodeName;
}

function recordOf(name: OpcodeName): RecordName | null {
  const shape = name === 'check' ? 'CheckVersionRequest' : operations.get(NUMBERS[name])?.request;
  return shape === 'multi' ? null : (shape ?? null);
}

/** The ways to send an opcode, which take different paths through the server. */
function formsOf(name: OpcodeName): Form[] {
  const forms: Form[] = name === 'check' ? [] : [{}];
  if (name === 'getData' || name === 'getChildren') forms.push({ inside: 'multiRead' });
  if (KEEPER_READS.includes(name)) forms.push({ inside: 'multiRead', isKeeper: true });
  // A multi can check a guard, but cannot set one.
  else if (
    operationOf(NUMBERS[name]).kind !== 'read' &&
    NUMBERS[name] in multiRequests &&
    name !== 'guard'
  )
    forms.push({ inside: 'multi' });
  const record = recordOf(name);
  if (record === null || !('data' in records[record])) return forms;
  return forms.flatMap((form): Form[] => [form, { ...form, isLarge: true }]);
}

function writeBody(writer: Writer, one: Case, tree: TrialTree, zxid: number): void {
  const fields = {
    ...DEFAULTS,
    path: tree.paths[one.at ?? 'node'],
    relativeZxid: zxid,
    ...(one.isLarge && { data: LARGE }),
    ...JSON.parse(tree.fill(JSON.stringify(one.fields ?? {}))),
  };
  const record = recordOf(one.name);
  if (one.name === 'subscribe') {
    // The stream also replays the creation of the znodes.
    const from = { zxid: zxid - 1, check: NO_CHECK };
    encodeSubscribe(writer, {
      id: 1,
      scope: Scope.subtree,
      flags: 0,
      from,
      credit: 1e6,
      ...fields,
    });
  } else if (one.name === 'adjustSubscription') writer.raw(new Uint8Array(12));
  else if (record !== null) {
    for (const [field, type] of Object.entries(records[record])) {
      fields[field] ??= /^(vector|ustring|buffer)/.test(type) ? null : 0;
    }
    encodeRecord(writer, record, fields);
  }
}

function requestOf(one: Case, tree: TrialTree, zxid: number): Uint8Array {
  const type = NUMBERS[one.name];
  return request(XID, NUMBERS[one.inside ?? one.name], (writer) => {
    if (one.inside) encodeRecord(writer, 'MultiHeader', { type, done: false, err: -1 });
    writeBody(writer, one, tree, zxid);
    if (one.inside) encodeRecord(writer, 'MultiHeader', { type: -1, done: true, err: -1 });
  });
}

class TrialServer {
  private readonly auditing = recordingAudit();
  private readonly server: TestServer;
  private readonly operator: InstantPeer;

  constructor(limits: Partial<ServerLimits> = {}) {
    this.server = new TestServer(limits, { audit: this.auditing.audit });
    this.operator = this.login('super');
  }

  get logs(): string {
    return JSON.stringify([this.server.infos, this.server.warnings, this.auditing.records]);
  }

  /** Writes as the super user. */
  write(write: Write): Frame {
    const frame = request(XID, write.opcode, (writer) => writer.raw(encodeWrite(write)));
    return this.server.exchange(this.operator, frame).at(-1) as Frame;
  }

  /** The error of a request whose body does not matter. */
  codeOf(name: OpcodeName, user: User | null): number | undefined {
    const frame = request(XID, NUMBERS[name], (writer) => writer.raw(Buffer.alloc(12, 0xff)));
    return this.server.exchange(this.login(user), frame).at(-1)?.err;
  }

  /** Returns whether the request was allowed, and all that its client has received. */
  attempt(one: Case, tree: TrialTree, user: User = 'app'): { isAllowed: boolean; text: string } {
    const { server } = this;
    const peer = this.login(user);
    if (one.isKeeper)
      server.exchange(peer, request(1, Op.getData, pathBody('/keeper/api_version', false)));
    const { zxid } = this.write(tree.creation());
    const before = server.state.tree.digestLow;
    const frames = server.exchange(peer, requestOf(one, tree, zxid));
    const { err, body } = frames.findLast(({ xid }) => xid === XID || one.name === 'ping') as Frame;
    const code = one.inside ? decodeRecord(new Reader(body), 'MultiHeader').err : err;
    expect([Err.ok, Err.noAuth, Err.noWatcher]).toContain(code);
    if (code === Err.noAuth) expect(server.state.tree.digestLow).toBe(before);
    // A listing has stricter rules than the changes that follow it.
    const isListing = one.name === 'subscribe' && Number(one.fields?.flags) & SubscribeFlag.listing;
    if (!isListing) this.write(tree.update());
    const text = Buffer.from(peer.received).toString('latin1');
    peer.hangUp();
    const isAllowed = one.shows ? text.includes(tree.fill(one.shows)) : code !== Err.noAuth;
    return { isAllowed, text };
  }

  private login(user: User | null): InstantPeer {
    const peer = this.server.client();
    if (user !== null) this.server.exchange(peer, LOGINS[user]);
    return peer;
  }
}

// A standalone server cannot be reconfigured, so core/state/reconfig.test.ts tries that row.
const CASES = NAMES.filter((name) => name !== 'reconfig').flatMap((name) => {
  const rule = OPCODES[name];
  return (typeof rule === 'string' ? [] : rule).flatMap((row) =>
    formsOf(name).map((form): [string, Case] => [
      `${name} ${JSON.stringify({ ...row, ...form })}`,
      { name, ...row, ...form },
    ]),
  );
});

const namesWith = (rule: OpcodeRule) => NAMES.filter((name) => OPCODES[name] === rule);

it('has a row for every opcode that the server accepts', () => {
  const listed = new Set(
    NAMES.filter((name) => OPCODES[name].length > 0).map((name) => NUMBERS[name]),
  );
  const all = Array.from({ length: 2 ** 16 }, (_, i) => i - 2 ** 15);
  expect(all.filter((one) => operationOf(one).access !== 'denied' && !listed.has(one))).toEqual([]);
});

it.each(CASES)('checks the ACLs for %s', (_, one) => {
  const server = new TrialServer();
  for (const { grants, isAllowed } of trialsOf(one.needs)) {
    const tree = new TrialTree(grants);
    const answer = server.attempt(one, tree);
    expect(answer.isAllowed, JSON.stringify(grants)).toBe(isAllowed);
    tree.expectNoLeak(answer.text, JSON.stringify(grants));
  }
  const isAllowed = (user: User) =>
    server.attempt(one, new TrialTree(everywhere('')), user).isAllowed;
  expect(isAllowed('super')).toBe(true);
  expect(isAllowed('local')).toBe(Object.keys(one.needs).length === 0);
  expect(findSecrets(server.logs, [SECRET])).toEqual([]);
});

it.each(CASES.filter(([, { needs }]) => Object.keys(needs).length > 0))(
  'checks the tenant policy for %s',
  (_, one) => {
    const server = new TrialServer();
    const tenants = [{ name: 'app', members: [memberOf('app')] }];
    // An entry of the policy covers a subtree, and a row needs the same on each of its znodes.
    for (const { grants, isAllowed } of trialsOf({
      node: one.tenantNeeds ?? Object.values(one.needs)[0] ?? '',
    })) {
      const tree = new TrialTree(everywhere('rwcda'));
      const paths = { [tree.paths.parent]: { access: { app: grants.node } } };
      expect(server.write({ opcode: Op.setPolicy, policy: { tenants, paths } }).err).toBe(Err.ok);
      const answer = server.attempt(one, tree);
      expect(answer.isAllowed, grants.node).toBe(isAllowed);
      if (!grants.node.includes('r')) expect(findSecrets(answer.text, [SECRET])).toEqual([]);
    }
    expect(findSecrets(server.logs, [SECRET])).toEqual([]);
  },
);

it.each(['getData', 'getACL'] as const)('would notice a secret in a reply to %s', (name) => {
  const tree = new TrialTree(everywhere(''));
  const { text } = new TrialServer().attempt({ name, needs: {} }, tree, 'super');
  expect(() => tree.expectNoLeak(text, 'leaked')).toThrow('leaked');
});

it.each(namesWith('operator'))('serves %s only to operators', (name) => {
  const server = new TrialServer();
  const users = [null, 'app', 'super', 'local'] as const;
  expect(users.filter((user) => server.codeOf(name, user) === Err.noAuth)).toEqual([null, 'app']);
});

it.each(namesWith('nobody'))('refuses %s even to the super user', (name) => {
  expect(new TrialServer().codeOf(name, 'super')).toBe(Err.unimplemented);
});

it('serves only logins to an anonymous client if authentication is required', () => {
  const server = new TrialServer({ enforceAuthSchemes: ['digest'] });
  const refusals: unknown[] = [Err.sessionClosedRequireSaslAuth, Err.noAuth];
  const served = NAMES.filter((name) => !refusals.includes(server.codeOf(name, null)));
  expect(served).toEqual(namesWith('login'));
  for (const user of ['app', 'local'] as const) expect(server.codeOf('whoAmI', user)).toBe(Err.ok);
});
