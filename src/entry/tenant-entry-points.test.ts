// Every entry point of the access table is classified here, and tried against a forbidden subtree.
// A new one fails the first test until it has a row.
import { describe, expect, it } from 'vitest';
import { type HttpClient, startHttp, superClient } from '../../test/kit/http.test-helper.ts';
import type { TestRun } from '../../test/kit/running-server.test-helper.ts';
import { httpAs, memberOf, RawSession } from '../../test/kit/tenants.test-helper.ts';
import type { Writer } from '../common/base/writer.ts';
import { OP_BACKUP } from '../common/protocol/backup.ts';
import {
  CHANGES_PATH,
  encodeSubscribe,
  OP_SUBSCRIBE,
  parsePosition,
  Scope,
  SubscribeFlag,
} from '../common/protocol/changes.ts';
import { AddWatchMode, CreateMode, Err, Op } from '../common/protocol/constants.ts';
import { EXACT_PATH } from '../common/protocol/exact.ts';
import {
  OP_CHECK_POLICY,
  OP_GET_POLICY,
  type PolicyDocument,
  RULES_PATH,
} from '../common/protocol/policy.ts';
import type { RequestName } from '../common/protocol/traits.ts';
import { encodeWrite, type Write } from '../core/state/commands.test-helper.ts';
import { ACCESS } from '../server/security/access.ts';

const VAULT = '/teams/vault';
/** Every name and value that only the owner may see matches this. */
const SECRET = /vault|covert|Y292ZXJ0/;
/** Paths in the forbidden subtree, each beside one that does not exist. */
const PAIRS = [
  [`${VAULT}/covert`, `${VAULT}/absent`],
  [`${VAULT}/covert/leaf`, `${VAULT}/absent/leaf`],
  [`/zookeeper/quota${VAULT}/covert`, `/zookeeper/quota${VAULT}/absent`],
] as const;
const AROUND = ['/', '/teams', '/zookeeper', '/zookeeper/quota', '/zookeeper/quota/teams'];
/** Other spellings, which must not reach the subtree either. */
const ODD = [
  VAULT,
  '',
  `${VAULT}/`,
  `/${VAULT}`,
  VAULT.slice(1),
  '/teams//vault',
  '/teams/./vault',
];

type Body = (writer: Writer) => void;
type Probe = (path: string) => readonly (readonly [opcode: number, body: Body])[];
/** It takes no path, and returns or changes no znode. */
const NO_PATH: Probe = () => [];

function withPath(opcode: number, ...tails: readonly number[][]): Probe {
  return (path) =>
    (tails.length === 0 ? [[]] : tails).map((tail) => [
      opcode,
      (writer) => {
        writer.ustring(path);
        writer.raw(Uint8Array.from(tail));
      },
    ]);
}

/** Alone, and inside a multi. */
function write(opcode: number, ...variants: readonly Partial<Write>[]): Probe {
  return (path) =>
    (variants.length === 0 ? [{}] : variants)
      .map((variant): Write => ({ opcode, path, data: 'changed', ...variant }))
      .flatMap((one) => [...(opcode === Op.check ? [] : [one]), { opcode: Op.multi, ops: [one] }])
      .map((one) => [one.opcode, (writer) => writer.raw(encodeWrite(one))]);
}

function restore(opcode: number, lists: number): Probe {
  return (path) => [
    [
      opcode,
      (writer) => {
        writer.i64(0);
        for (let list = 0; list < lists; list++) {
          writer.i32(1);
          writer.ustring(path);
        }
      },
    ],
  ];
}

const CREATES = [{}, { flags: CreateMode.ephemeral }];
const OPCODES: Readonly<Record<RequestName, Probe>> = {
  create: write(Op.create, ...CREATES),
  create2: write(Op.create2, ...CREATES),
  createContainer: write(Op.createContainer, { flags: CreateMode.container }),
  createTTL: write(Op.createTTL, { flags: CreateMode.persistentWithTTL, ttl: 60_000 }),
  createIfNotExists: write(Op.createIfNotExists),
  createExact: write(Op.createExact),
  delete: write(Op.delete),
  tryRemove: write(Op.tryRemove),
  removeRecursive: write(Op.removeRecursive),
  setData: write(Op.setData, {}, { version: 99 }),
  setExact: write(Op.setExact, { counter: 9 }, { hasData: true }),
  setACL: write(Op.setACL),
  guard: write(Op.guard, { action: 1 }, { action: 2 }),
  check: write(Op.check),
  checkNotExists: write(Op.checkNotExists),
  checkStat: write(Op.checkStat),
  // Each write above is also sent inside one.
  multi: NO_PATH,
  exists: withPath(Op.exists, [1]),
  getData: (path) => [path, RULES_PATH + path, EXACT_PATH].flatMap(withPath(Op.getData, [1])),
  getChildren: withPath(Op.getChildren, [1]),
  getChildren2: withPath(Op.getChildren2, [1]),
  getACL: withPath(Op.getACL),
  getAllChildrenNumber: withPath(Op.getAllChildrenNumber),
  getEphemerals: withPath(Op.getEphemerals),
  getExact: withPath(Op.getExact, [1]),
  multiRead: (path) => {
    const ops = [Op.getData, Op.getChildren].map((opcode) => ({ opcode, path }));
    return [[Op.multiRead, (writer) => writer.raw(encodeWrite({ opcode: Op.multiRead, ops }))]];
  },
  filteredList: withPath(Op.filteredList, [1, 0], [1, 1]),
  listWithData: withPath(Op.listWithData, [1, 0, 0, 0], [1, 0, 1, 1]),
  listRecursive: withPath(Op.listRecursive, [0, 0, 1, 0]),
  addWatch: withPath(Op.addWatch, [0, 0, 0, 0], [0, 0, 0, AddWatchMode.persistentRecursive]),
  checkWatches: withPath(Op.checkWatches, [0, 0, 0, 3]),
  removeWatches: withPath(Op.removeWatches, [0, 0, 0, 1]),
  setWatches: restore(Op.setWatches, 3),
  setWatches2: restore(Op.setWatches2, 5),
  // It returns its argument.
  sync: NO_PATH,
  ping: NO_PATH,
  whoAmI: NO_PATH,
  auth: NO_PATH,
  sasl: NO_PATH,
  closeSession: NO_PATH,
  // The model test covers it.
  reconfig: NO_PATH,
  // These are refused as a whole; see the test of operators' requests.
  setPolicy: NO_PATH,
  deleteContainer: NO_PATH,
  createSession: NO_PATH,
};

let streamId = 0;
/** A position with its checksum, so that streams replay the creation of the forbidden subtree. */
let from = null;
const EXTENSIONS: Readonly<Record<string, Probe>> = {
  changes: (path) =>
    [0, SubscribeFlag.listing, SubscribeFlag.listing | SubscribeFlag.withDetails].map((flags) => [
      OP_SUBSCRIBE,
      (writer) => {
        const id = ++streamId;
        encodeSubscribe(writer, { id, path, scope: Scope.subtree, flags, from, credit: 1e6 });
      },
    ]),
  backup: NO_PATH,
  policy: NO_PATH,
};

/** A query and a body for each request. `PATH` and `SESSION` are replaced. */
type Requests = readonly (readonly [query: string, body?: unknown])[];
const PLAIN: Requests = [['']];
const BY_PATH: Requests = [['path=PATH']];
const OPEN_ACL = [{ scheme: 'world', id: 'anyone', perms: 'cdrwa' }];
const ROUTES: Readonly<Record<string, Requests | 'metrics' | 'commands' | 'stream'>> = {
  'GET /livez': PLAIN,
  'GET /readyz': PLAIN,
  'GET /safe-to-stop': PLAIN,
  'GET /metrics': 'metrics',
  'GET /commands': PLAIN,
  'GET /commands/:name': 'commands',
  'POST /commands/:name': 'commands',
  'GET /': PLAIN,
  'GET /console/:name': [],
  'GET /api/v1/openapi.json': PLAIN,
  'GET /api/v1/ensemble': PLAIN,
  'GET /api/v1/status': PLAIN,
  'GET /api/v1/stats': PLAIN,
  'GET /api/v1/node': BY_PATH,
  'POST /api/v1/node': [['path=PATH', { text: 'changed' }]],
  'PUT /api/v1/node': [['path=PATH', { text: 'changed', version: -1 }]],
  'DELETE /api/v1/node': [['path=PATH&version=-1']],
  'PUT /api/v1/acl': [['path=PATH', { acl: OPEN_ACL, version: -1 }]],
  'GET /api/v1/acl': BY_PATH,
  'GET /api/v1/children': [['path=PATH'], ['path=PATH&order=name']],
  'GET /api/v1/search': BY_PATH,
  'GET /api/v1/largest': BY_PATH,
  'POST /api/v1/subtree/delete': [
    ['path=PATH', { dryRun: true }],
    ['path=PATH', { znodes: 99 }],
  ],
  'POST /api/v1/subtree/copy': [
    ['path=PATH', { to: '/teams/own/copy', dryRun: true }],
    ['path=/teams/own', { to: 'PATH', existing: 'overwrite' }],
  ],
  'POST /api/v1/subtree/move': [['path=PATH', { to: '/teams/own/moved' }]],
  'GET /api/v1/subtree/export': BY_PATH,
  'POST /api/v1/subtree/import': [['path=PATH&existing=overwrite', 'DUMP']],
  'POST /api/v1/subtree/acl': [
    ['path=PATH', { mode: 'add', acl: [{ scheme: 'ip', id: '10.0.0.1', perms: 'r' }] }],
  ],
  'GET /api/v1/watch': 'stream',
  'GET /api/v1/history': BY_PATH,
  'GET /api/v1/whoami': PLAIN,
  'GET /api/v1/sessions': PLAIN,
  'GET /api/v1/session': [['id=SESSION']],
  'DELETE /api/v1/session': [['id=SESSION']],
  'GET /api/v1/locks': PLAIN,
  'GET /api/v1/busiest': PLAIN,
  'GET /api/v1/top': PLAIN,
  'GET /api/v1/tenants': PLAIN,
  'GET /api/v1/rights': BY_PATH,
  'GET /api/v1/restrictions': PLAIN,
};

/** They take no path, so each is simply sent. */
const COMMANDS = `configuration connection_stat_reset connections dirs dump environment
  get_trace_mask hash initial_configuration is_read_only last_snapshot leader monitor
  observer_connection_stat_reset observers restore ruok server_stats set_trace_mask snapshot
  stat_reset stats system_properties voting_view watch_summary watches watches_by_path
  shed_connections zabstate`.split(/\s+/);
const WORDS = `apiv conf cons crst csnp dirs dump envi ftfl gtmk hash hlth isro lgif mbrs mntr rqld
  ruok srst srvr stat stmk wchc wchp wchs ydld`.split(/\s+/);

it('classifies every entry point', () => {
  const names = (rows: object): string[] => Object.keys(rows).sort();
  expect({
    opcode: names(OPCODES),
    extension: names(EXTENSIONS),
    route: names(ROUTES),
    command: COMMANDS.toSorted(),
    word: WORDS.toSorted(),
  }).toEqual(Object.fromEntries(Object.entries(ACCESS).map(([key, rows]) => [key, names(rows)])));
});

interface TenantServer {
  readonly run: TestRun;
  readonly http: HttpClient;
  readonly owner: RawSession;
  readonly ownerSession: string;
  /** Every znode of the forbidden subtree, with its stat, ACL and data. */
  contents(): Promise<unknown>;
}

async function start(
  root: PolicyDocument['paths'],
  lines: readonly string[],
): Promise<TenantServer> {
  const settings = ['4lw.commands.whitelist=*', 'extendedTypesEnabled=true', 'maxClientCnxns=0'];
  // The owner's session is silent during the whole test.
  settings.push('maxSessionTimeout=600000');
  const { run, http } = await startHttp(...settings, ...lines);
  const zk = await superClient(run);
  from = parsePosition(String(Buffer.from((await zk.getData(CHANGES_PATH)).data)));
  const operator = await RawSession.open(run, 'super');
  const quota = `/zookeeper/quota${VAULT}`;
  const paths = ['/teams', '/teams/own', VAULT, `${VAULT}/covert`, `${VAULT}/covert/leaf`];
  paths.push('/zookeeper/quota/teams', quota, `${quota}/covert`);
  for (const path of paths) await operator.create(path, path.includes('vault') ? 'covert' : '');
  const tenants = ['owner', 'other'].map((name) => ({ name, members: [memberOf(name)] }));
  const entries = {
    '/teams/own': { access: { other: 'cdrwa' } },
    [VAULT]: { access: { owner: 'cdrwa' }, znodes: 1_000 },
  };
  expect(await operator.setPolicy({ tenants, paths: { ...root, ...entries } })).toBe(Err.ok);
  const owner = await RawSession.open(run, 'owner');
  expect(await owner.create(`${VAULT}/covert-lock-`, 'covert', 3)).toBe(Err.ok);
  expect(await owner.write({ opcode: Op.guard, path: `${VAULT}/covert-guard` })).toBe(Err.ok);
  await send(owner, withPath(Op.getData, [1]), `${VAULT}/covert/leaf`);
  const [lock] = (await httpAs(http, 'owner').get('locks')).json.items;
  const read = async (path: string): Promise<unknown> => {
    const children = (await zk.getChildren(path)).toSorted();
    const below = await Promise.all(children.map((name) => read(`${path}/${name}`)));
    return [path, await zk.getData(path), await zk.getACL(path), below];
  };
  const contents = (): Promise<unknown> => Promise.all([VAULT, quota].map(read));
  return { run, http, owner, ownerSession: lock.holders[0].session, contents };
}

/** The replies, and the events and pages that they caused, as text. */
async function send(session: RawSession, probe: Probe, path: string): Promise<string> {
  const texts: string[] = [];
  for (const [opcode, body] of probe(path)) {
    const reply = await session.call(opcode, body);
    expect(reply, `opcode ${opcode} at "${path}"`).not.toBeNull();
    if (opcode === OP_SUBSCRIBE) await session.settle();
    const errors = session.unrequested.map(({ err }) => err);
    texts.push(
      `${reply?.err} ${Buffer.from(reply?.body ?? [])} ${errors} ${session.unrequestedText}`,
    );
    session.unrequested.length = 0;
  }
  return texts.join('\n');
}

const CLOSED_ROOT = { '/': { access: {} } };
describe.each([
  { title: 'a tenant below a closed root', user: 'other', root: CLOSED_ROOT, lines: [] },
  { title: 'a tenant, with skipACL', user: 'other', root: {}, lines: ['skipACL=yes'] },
  { title: 'an anonymous client below an open root', user: null, root: {}, lines: [] },
])('$title', ({ user, root, lines }) => {
  it('neither sees nor changes a forbidden subtree through any opcode', async () => {
    const { run, owner, contents } = await start(root, lines);
    const session = await RawSession.open(run, user);
    const before = await contents();
    for (const [name, probe] of Object.entries({ ...OPCODES, ...EXTENSIONS })) {
      for (const [existing, missing] of PAIRS) {
        const answer = await send(session, probe, existing);
        expect(answer, `${name} at ${existing}`).toBe(await send(session, probe, missing));
      }
      for (const path of [...AROUND, ...ODD]) {
        // A missed event names the path of its watch, which does not exist in this spelling.
        const answer = (await send(session, probe, path)).replace(
          /\/\/teams\/vault|\/teams\/\.?\/vault|(?<!\/)teams\/vault/g,
          '',
        );
        expect(answer, `${name} at "${path}"`).not.toMatch(SECRET);
      }
    }
    expect(await contents()).toEqual(before);

    // It now has watches and streams of every kind, in and above the subtree.
    await owner.write({ opcode: Op.setData, path: `${VAULT}/covert`, data: 'covert' });
    await owner.write({ opcode: Op.setACL, path: `${VAULT}/covert` });
    await owner.create(`${VAULT}/absent`, 'covert');
    expect(await owner.write({ opcode: Op.removeRecursive, path: VAULT })).toBe(Err.ok);
    await session.settle();
    expect(session.unrequested.filter(({ xid }) => xid === -1)).toEqual([]);
    expect(session.unrequestedText).not.toMatch(SECRET);
  });

  it('neither sees nor changes it over HTTP', async () => {
    const site = await start(root, lines);
    const http = httpAs(site.http, user);
    const dump = (await httpAs(site.http, 'other').get('subtree/export?path=/teams/own')).text;
    const before = await site.contents();
    const ask = async (route: string, [query, body]: Requests[number], path: string) => {
      const [method = '', url] = route.split(' ');
      const fill = (text: string): string =>
        text.replace('PATH', path).replace('SESSION', site.ownerSession);
      const text = body === 'DUMP' ? dump : body && fill(JSON.stringify(body));
      const answer = await http.send(method, `${url}?${fill(query)}`, text);
      expect(answer.status, `${route}?${query} ${answer.text}`).not.toBe(500);
      return `${answer.status} ${answer.text}`;
    };
    for (const [route, requests] of Object.entries(ROUTES)) {
      for (const request of typeof requests === 'string' ? [] : requests) {
        const hasPath = JSON.stringify(request).includes('PATH');
        for (const [existing, missing] of hasPath ? PAIRS : []) {
          const answer = await ask(route, request, existing);
          const other = await ask(route, request, missing);
          expect(answer, route).toBe(other.replaceAll('absent', 'covert'));
        }
        for (const path of hasPath ? AROUND : ['']) {
          const answer = await ask(route, request, path);
          // The document's own text is no secret.
          if (!route.includes('openapi')) expect(answer, `${route} ${path}`).not.toMatch(SECRET);
          expect(answer, route).not.toContain(`"${site.ownerSession}"`);
        }
      }
    }
    expect(await site.contents()).toEqual(before);
    const metrics = (await http.get('/metrics')).text;
    expect(metrics).toContain('quoll_policy_limit{entry="path#');
    expect(metrics).not.toMatch(SECRET);
    expect(metrics).not.toContain('"owner"');
  });

  it('sees it in no command and no four-letter word', async () => {
    const { run, http, ownerSession } = await start(root, lines);
    const ids = new RegExp(`${ownerSession}\\b|\\b${BigInt.asIntN(64, BigInt(ownerSession))}\\b`);
    const answers = new Map<string, string>();
    for (const name of COMMANDS) {
      answers.set(name, (await httpAs(http, user).get(`/commands/${name}`)).text);
    }
    for (const word of WORDS) {
      answers.set(word, await run.word(word === 'stmk' ? `${word}${'\0'.repeat(8)}` : word));
    }
    for (const [name, answer] of answers) {
      expect(answer, name).not.toMatch(SECRET);
      if (/dump|cons|wch|watches|connections/.test(name)) expect(answer, name).not.toMatch(ids);
    }
    expect(answers.get('cons')).toContain('may not read every path');
  });

  it("is refused the operators' requests", async () => {
    const { run } = await start(root, lines);
    for (const opcode of [Op.setPolicy, OP_GET_POLICY, OP_CHECK_POLICY, OP_BACKUP]) {
      const session = await RawSession.open(run, user);
      const reply = await session.call(opcode, (writer) => {
        writer.raw(encodeWrite({ opcode: Op.setPolicy, policy: null }));
      });
      expect(reply?.err, `opcode ${opcode}`).toBe(Err.noAuth);
    }
  });
});

it('streams no forbidden change over HTTP, and samples no forbidden request', async () => {
  const { http, run, owner } = await start(CLOSED_ROOT, []);
  const other = await RawSession.open(run, 'other');
  const queries = ['recursive=true', 'scope=subtree&data=true', 'scope=subtree&data=true&from=0x1'];
  const streams = await Promise.all(
    queries.map((query) => httpAs(http, 'other').open('GET', `watch?path=/&${query}`)),
  );
  let isSampling = true;
  const samples = Promise.all(['other', 'owner'].map((user) => httpAs(http, user).get('busiest')));
  void samples.finally(() => {
    isSampling = false;
  });
  while (isSampling) await owner.write({ opcode: Op.setData, path: VAULT, data: 'covert' });
  expect((await samples).map(({ text }) => SECRET.test(text))).toEqual([false, true]);
  await other.create('/teams/own/last');
  for (const stream of streams) {
    let text = '';
    for await (const chunk of stream) {
      text += chunk;
      if (text.includes('/teams/own/last')) break;
    }
    expect(text).toContain('/teams/own/last');
    expect(text).not.toMatch(SECRET);
  }
});

it('samples no request for the rules of a forbidden subtree', async () => {
  const { http, owner } = await start({}, []);
  let isSampling = true;
  const samples = Promise.all(
    [null, 'other', 'owner'].map((user) => httpAs(http, user).get('busiest')),
  ).finally(() => {
    isSampling = false;
  });
  while (isSampling) await send(owner, withPath(Op.getData, [0]), `${RULES_PATH}${VAULT}/covert`);
  expect((await samples).map(({ text }) => SECRET.test(text))).toEqual([false, false, true]);
});

it('has probes that show the subtree to its owner, so that they prove something', async () => {
  const { run, http, ownerSession } = await start(CLOSED_ROOT, []);
  const session = await RawSession.open(run, 'owner');
  for (const [name, probe] of Object.entries({ ...OPCODES, ...EXTENSIONS })) {
    const texts = await send(session, probe, `${VAULT}/covert`);
    // Not every write may stand in a multi.
    if (texts !== '') expect(texts, name).not.toMatch(/^(-5|-102) /);
  }
  await session.create(`${VAULT}/covert`, 'covert');
  for (const name of ['getChildren', 'listRecursive', 'filteredList', 'multiRead'] as const) {
    expect(await send(session, OPCODES[name], '/teams'), name).toMatch(SECRET);
  }
  const queries = ['children?path=/teams', 'search?path=/', 'largest?path=/', 'locks', 'tenants'];
  for (const query of [...queries, `session?id=${ownerSession}`, `history?path=${VAULT}`]) {
    expect((await httpAs(http, 'owner').get(query)).text, query).toMatch(SECRET);
  }
});
