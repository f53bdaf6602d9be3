import { readdirSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { Reader } from '../../common/base/reader.ts';
import { encodeRecord } from '../../common/protocol/codec.ts';
import { CreateMode, Err, Op } from '../../common/protocol/constants.ts';
import { FOUR_LETTER_WORDS } from '../../common/protocol/four-letter-words.ts';
import { decodeMultiReply, encodeMultiRequest, type MultiOp } from '../../common/protocol/multi.ts';
import { operations } from '../../common/protocol/operations.ts';
import type { RecordName } from '../../common/protocol/records.ts';
import type { RequestName } from '../../common/protocol/traits.ts';
import { ANY_STAT } from '../../core/state/commands.test-helper.ts';
import { type Client, connect } from '../../entry/client.ts';
import { configOf } from '../config/load.test-helper.ts';
import { request } from '../port/server.test-helper.ts';
import { ACCESS, accessOf } from '../security/access.ts';

const OWNER = { acl: [{ perms: 31, scheme: 'auth', id: '' }] };
const FIELDS = {
  path: '/locked/node',
  data: null,
  version: -1,
  watch: false,
  flags: 0,
  ttl: 1_000,
  acl: [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }],
  joiningServers: null,
  leavingServers: '2',
  newMembers: null,
  curConfigId: -1,
  filter: 0,
  withStat: true,
  withData: true,
  limit: 10,
  stat: ANY_STAT,
  ctime: 0,
  mtime: 0,
  newVersion: 0,
  aversion: 0,
  counter: 0,
  advancesParent: false,
  hasData: false,
  label: 'cp',
  action: 0,
  withChildren: true,
};
const FLAGS = new Map<number, number>([
  [Op.createContainer, CreateMode.container],
  [Op.createTTL, CreateMode.persistentWithTTL],
]);
const fieldsOf = (opcode: number) => ({ ...FIELDS, flags: FLAGS.get(opcode) ?? 0 });

let run: TestRun;
let owner: Client;
beforeAll(async () => {
  run = await TestRun.start([
    'extendedTypesEnabled=true',
    'reconfigEnabled=true',
    '4lw.commands.whitelist=srvr',
  ]);
  owner = await connect(`127.0.0.1:${run.server.port}`, {
    auth: [{ scheme: 'digest', auth: 'a:b' }],
  });
  await owner.create('/locked', '', OWNER);
  await owner.create('/locked/node', '', OWNER);
});
afterAll(async () => {
  await owner.close();
  await run.end();
});

it('has a row for every opcode and four-letter word, and denies the rest', () => {
  const opcodes = [...Object.keys(ACCESS.opcode), 'notification', 'error'];
  expect(opcodes.sort()).toEqual(Object.keys(Op).sort());
  expect(Object.keys(ACCESS.word).sort()).toEqual([...FOUR_LETTER_WORDS].sort());
  for (const name of ['kill', 'constructor']) expect(accessOf('word', name)).toBe('denied');
});

it('answers no word but srvr unless it is whitelisted', async () => {
  for (const word of Object.keys(ACCESS.word)) {
    expect((await run.word(word)).includes('not in the whitelist'), word).toBe(word !== 'srvr');
  }
});

it('checks the ACL for every opcode whose row says so', async () => {
  const client = await run.client();
  for (const [name, access] of Object.entries(ACCESS.opcode)) {
    const opcode = Op[name as RequestName];
    const shape = operations.get(opcode)?.request;
    if (access !== 'acl' || shape === 'multi') continue;
    const fields = fieldsOf(opcode) as never;
    const code = await client.call(opcode, (out) => encodeRecord(out, shape as RecordName, fields));
    // A standalone server rejects reconfig before it looks at the ACL.
    expect(code, name).toBe(opcode === Op.reconfig ? Err.unimplemented : Err.noAuth);
  }
});

it.each([
  [
    Op.multi,
    [Op.setData, Op.create, Op.create2, Op.createContainer, Op.createTTL, Op.delete, Op.check],
  ],
  [
    Op.multi,
    [
      Op.setData,
      Op.checkNotExists,
      Op.createIfNotExists,
      Op.removeRecursive,
      Op.checkStat,
      Op.tryRemove,
    ],
  ],
  [Op.multiRead, [Op.getData, Op.getChildren]],
])('checks each operation inside opcode %i, after one that is allowed', async (opcode, types) => {
  const client = await run.client();
  for (const type of types) {
    const allowed = { type: types[0], request: { ...FIELDS, path: '/' } };
    const ops = [allowed, { type, request: fieldsOf(type) }] as unknown as MultiOp[];
    client.send(request(1, opcode, (out) => encodeMultiRequest(out, ops)));
    const results = decodeMultiReply(new Reader((await client.reply())?.body));
    expect(
      results.map(({ err }) => err),
      `type ${type}`,
    ).toEqual([Err.ok, Err.noAuth]);
  }
});

it('treats the names of JavaScript properties like any other name', async () => {
  await owner.create('/names');
  const names = ['__proto__', 'constructor', 'toString'];
  for (const name of names) {
    expect(await owner.exists(`/names/${name}`)).toBeNull();
    await owner.create(`/names/${name}`);
    const acl = [{ perms: 31, scheme: name, id: name }];
    await expect(owner.create('/acl', '', { acl })).rejects.toMatchObject({ code: Err.invalidACL });
    expect(await (await run.client()).auth(name, name)).toBe(Err.authFailed);
  }
  expect(await owner.exists('/names')).toMatchObject({ numChildren: names.length });
});

it('has no super user and no expensive word by default, and has its limits on', () => {
  const config = configOf();
  expect(config).toMatchObject({ superDigest: undefined, sasl: null, skipACL: false });
  for (const word of ['wchc', 'wchp', 'wchs', 'dump', 'cons']) {
    expect(config.fourLetterWhitelist).not.toContain(word);
  }
  const { maxClientCnxns, sessionlessTimeoutMs, maxSessionTimeoutMs, juteMaxbuffer } = config;
  for (const limit of [maxClientCnxns, sessionlessTimeoutMs, maxSessionTimeoutMs, juteMaxbuffer]) {
    expect(limit).toBeGreaterThan(0);
  }
});

it('never uses reverse DNS', () => {
  const sources = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((name) =>
    /(?<!\.test)\.ts$/.test(name),
  );
  const reverse = /\b(lookupService|resolvePtr)\b|\breverse\([^)]/;
  expect(sources.filter((name) => reverse.test(readFileSync(`src/${name}`, 'utf8')))).toEqual([]);
});

it('requires no dependency that has an install script', () => {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));
  const required = Object.keys(packages).filter(
    (name) => !packages[name].dev && !packages[name].optional,
  );
  // The package itself; its libraries are bundled.
  expect(required).toEqual(['']);
  expect(required.filter((name) => packages[name].hasInstallScript)).toEqual([]);
});
