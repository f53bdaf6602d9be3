// Tries each HTTP route and AdminServer command of the permission table.
import { readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { type Answer, HTTP_LINES, HttpClient } from '../../test/kit/http.test-helper.ts';
import {
  COMMANDS,
  ROUTES,
  type RouteRow,
  type RouteRule,
} from '../../test/kit/permissions/table.test-helper.ts';
import {
  everywhere,
  findSecrets,
  SECRET,
  type Trial,
  TrialTree,
  trialsOf,
} from '../../test/kit/permissions/trials.test-helper.ts';
import { TestRun } from '../../test/kit/running-server.test-helper.ts';
import { httpAs, RawSession } from '../../test/kit/tenants.test-helper.ts';
import { silentLogger } from '../common/io/logger.ts';
import { CreateMode, Err, Op } from '../common/protocol/constants.ts';
import { FOUR_LETTER_WORDS } from '../common/protocol/four-letter-words.ts';
import { encodeWrite } from '../core/state/commands.test-helper.ts';
import { endpoints } from '../server/admin/http/app.ts';
import { createCommands } from '../server/admin/http/commands/table.ts';
import { pathBody, request } from '../server/port/server.test-helper.ts';

const LINES = [
  ...HTTP_LINES,
  '4lw.commands.whitelist=*',
  'audit.enable=true',
  'quoll.auditLogFile=$DIR/audit',
  'quoll.historyBytes=1048576',
  'forceSync=no',
  // The owners' sessions send no pings.
  'maxSessionTimeout=600000',
];

const RULES = Object.entries(ROUTES).flatMap(([route, rule]): [string, RouteRule][] =>
  rule === 'commands'
    ? Object.entries(COMMANDS).map(([name, own]) => [route.replace(':name', name), own])
    : [[route.replace(':name', 'index.html'), rule]],
);
const routesWith = (wanted: RouteRule) =>
  RULES.flatMap(([route, rule]) => (rule === wanted ? [route] : []));

function send(http: HttpClient, route: string, query = '', body?: string): Promise<Answer> {
  const [method = '', path] = route.split(' ');
  return http.send(method, `${path}?${query}`, body);
}

async function start(...lines: string[]) {
  const logged: unknown[] = [];
  const note = (...entry: unknown[]): void => void logged.push(entry);
  const logger = { ...silentLogger, debug: note, info: note, warn: note, error: note };
  const run = await TestRun.start([...LINES, ...lines], { logger });
  onTestFinished(() => run.end());
  const stopAndReadLogs = async (): Promise<string> => {
    await run.server.close();
    const log = inspect(logged, { depth: null, maxArrayLength: null, maxStringLength: null });
    // Without the spaces, a printed buffer is plain hex.
    return log.replace(/\s/g, '') + readFileSync(`${run.directory}/audit`, 'utf8');
  };
  return { run, http: new HttpClient(run.server.httpUrl), stopAndReadLogs };
}

/** Creates the znodes in a new session, which watches the leaf. */
async function plant(run: TestRun, tree: TrialTree, leafMode: number) {
  const owner = await RawSession.open(run, 'super');
  const created = await owner.call(Op.multi, (out) =>
    out.raw(encodeWrite(tree.creation(leafMode))),
  );
  expect((await owner.call(Op.exists, pathBody(tree.paths.leaf, true)))?.err).toBe(Err.ok);
  // The id follows the length, the version and the timeout of the ConnectResponse.
  const session = `0x${Buffer.from(owner.client.received).toString('hex', 12, 20)}`;
  return { owner, session, zxid: created?.zxid ?? 0 };
}

/** The value, stat and ACL of each znode. */
async function contentsOf(owner: RawSession, tree: TrialTree): Promise<string[]> {
  const contents: string[] = [];
  for (const path of Object.values(tree.paths)) {
    const reply = await owner.call(Op.getExact, pathBody(path, true));
    contents.push(Buffer.from(reply?.body ?? []).toString('latin1'));
  }
  return contents;
}

/** The events of an update. A later event that everyone may see shows that none is outstanding. */
async function readEvents(http: HttpClient, query: string, owner: RawSession, tree: TrialTree) {
  const stream = await http.open('GET', `watch?${query}`);
  const last = `${tree.paths.target}-last`;
  let text = '';
  for await (const chunk of stream) {
    if (text === '') {
      await owner.write(tree.update());
      await owner.create(last);
    }
    text += chunk;
    if (text.includes(last)) break;
  }
  expect(text).toContain(last);
  return { status: stream.statusCode, text };
}

/** These report the requests of one second. */
const isSampled = (route: string): boolean => /\/(busiest|top)$/.test(route);

async function attempt(run: TestRun, route: string, row: RouteRow, trial: Trial): Promise<void> {
  const http = httpAs(new HttpClient(run.server.httpUrl), 'app');
  const tree = new TrialTree(trial.grants);
  // The subtree operations skip or refuse ephemeral znodes.
  const leafMode = route.includes('/subtree/') ? CreateMode.persistent : CreateMode.ephemeral;
  const { owner, session, zxid } = await plant(run, tree, leafMode);
  const query = tree
    .fill(row.query ?? `path=$${row.at ?? 'node'}`)
    .replace('$session', session)
    .replace('$zxid', `0x${(zxid - 1).toString(16)}`);
  const body = row.body === undefined ? undefined : tree.fill(JSON.stringify(row.body));
  const isRefusedWrite = !trial.isAllowed && !route.startsWith('GET');
  const before = isRefusedWrite ? await contentsOf(owner, tree) : null;
  const answer = route.endsWith('/watch')
    ? readEvents(http, query, owner, tree)
    : send(http, route, query, body);
  const read = () => owner.client.send(request(1, Op.getData, pathBody(tree.paths.leaf, false)));
  const reads = isSampled(route) ? setInterval(read, 20) : undefined;
  const { status, text } = await answer.finally(() => clearInterval(reads));
  const label = `${JSON.stringify(trial.grants)} ${text}`;
  tree.expectNoLeak(text, label);
  expect([200, 201, 204, 403], label).toContain(status);
  expect(row.shows ? text.includes(tree.fill(row.shows)) : status !== 403, label).toBe(
    trial.isAllowed,
  );
  if (isRefusedWrite) expect(await contentsOf(owner, tree), label).toEqual(before);
}

it('has a row for every route and command', () => {
  const listed = (table: typeof ROUTES) =>
    Object.keys(table)
      .filter((name) => table[name]?.length)
      .sort();
  expect(listed(ROUTES)).toEqual(
    endpoints(String)
      .map(({ name }) => name)
      .sort(),
  );
  expect(listed(COMMANDS)).toEqual(
    createCommands()
      .map(({ names }) => names[0])
      .sort(),
  );
});

it.each(RULES.filter(([, rule]) => typeof rule !== 'string'))(
  'checks the ACLs for %s',
  async (route, rows) => {
    const { run, stopAndReadLogs } = await start();
    for (const row of rows as readonly RouteRow[]) {
      const trials = trialsOf(row.needs);
      if (isSampled(route)) await Promise.all(trials.map((one) => attempt(run, route, row, one)));
      else for (const trial of trials) await attempt(run, route, row, trial);
    }
    expect(findSecrets(await stopAndReadLogs(), [SECRET])).toEqual([]);
  },
);

it('serves some routes only to the super user', async () => {
  const { http } = await start();
  for (const route of routesWith('super')) {
    for (const user of [null, 'app', 'super']) {
      const { status } = await send(httpAs(http, user), route);
      expect(status === 401 || status === 403, `${route} as ${user}`).toBe(user !== 'super');
    }
  }
});

it('serves only the open routes to an anonymous caller if authentication is required', async () => {
  const { http } = await start('enforce.auth.enabled=true', 'enforce.auth.schemes=digest');
  for (const [route, rule] of RULES) {
    const { status } = await send(http, route);
    expect(status === 401 || status === 403, route).toBe(rule !== 'open');
  }
});

it('shows no value or hash on an open page, in a four-letter word, in a metric or in a log', async () => {
  const { run, http, stopAndReadLogs } = await start('jute.maxbuffer=20000');
  const tree = new TrialTree(everywhere('wcd'));
  const { owner } = await plant(run, tree, CreateMode.ephemeral);
  const path = tree.paths.node;
  // The server reports requests that fail, and those that approach or exceed the size limit.
  const write = (bytes: number, version = -1) => ({
    opcode: Op.setData,
    path,
    data: Buffer.alloc(bytes, SECRET),
    version,
  });
  expect(await owner.write(write(100, 99))).toBe(Err.badVersion);
  expect(await owner.write(write(19_000))).toBe(Err.ok);
  expect(await (await RawSession.open(run, null)).write(write(19_000))).toBe(Err.noAuth);
  expect(await (await RawSession.open(run, 'app')).write(write(21_000))).not.toBe(Err.ok);
  expect(await owner.write({ opcode: Op.setACL, path, acl: tree.aclOf('node') })).toBe(Err.ok);
  const readable = await httpAs(http, 'super').get(`node?path=${path}`);
  expect(findSecrets(readable.text, [SECRET])).toEqual([SECRET]);

  const texts = new Map<string, string>();
  for (const word of FOUR_LETTER_WORDS) {
    texts.set(word, await run.word(word === 'stmk' ? word.padEnd(12, '\0') : word));
  }
  for (const route of routesWith('open')) texts.set(route, (await send(http, route)).text);
  texts.set('logs', await stopAndReadLogs());
  for (const name of ['dump', 'wchp', 'logs']) expect(texts.get(name), name).toContain(path);
  for (const [name, text] of texts) {
    expect(findSecrets(text, [SECRET]), name).toEqual([]);
    tree.expectNoLeak(text, name);
  }
});
