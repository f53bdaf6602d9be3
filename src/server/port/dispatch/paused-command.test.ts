import { expect, it } from 'vitest';
import type { InstantPeer } from '../../../common/io/memory/instant-network.ts';
import { Err, Op, Xid } from '../../../common/protocol/constants.ts';
import { TRAITS } from '../../../common/protocol/traits.ts';
import { DELAY_MS_MAX } from '../../replica/pipeline/read-delay.ts';
import type { Connection } from '../connection.ts';
import { times } from '../output/large-replies.test-helper.ts';
import { createBody, pathBody, replies, request, setBody } from '../server.test-helper.ts';
import { TestServer } from '../test-server.test-helper.ts';

const PATHS = times(40, (i) => `/n/${i}`);
const exists = (path: string, watch = false) => request(1, Op.exists, pathBody(path, watch));
const write = request(2, Op.setData, setBody('/n', 'x'));

/** Each read, with the watch flag if it has one. */
function readsOf(watch: boolean): Record<string, Uint8Array> {
  const flagged = (opcode: number, ...rest: number[]) =>
    request(1, opcode, (writer) => {
      pathBody('/n', watch)(writer);
      for (const byte of rest) writer.u8(byte);
    });
  const multiRead = request(1, Op.multiRead, (writer) => {
    for (const [i, type] of [Op.getData, Op.getChildren, -1].entries()) {
      writer.i32(type);
      writer.bool(type < 0);
      writer.i32(-1);
      if (type > 0) pathBody('/n', watch && i > 0)(writer);
    }
  });
  const watchable = {
    exists: flagged(Op.exists),
    getData: flagged(Op.getData),
    getChildren: flagged(Op.getChildren),
    getChildren2: flagged(Op.getChildren2),
    filteredList: flagged(Op.filteredList, 0),
    listWithData: flagged(Op.listWithData, 0, 1, 1),
    multiRead,
  };
  if (watch) return watchable;
  return {
    ...watchable,
    getACL: request(1, Op.getACL, pathBody('/n')),
    getAllChildrenNumber: request(1, Op.getAllChildrenNumber, pathBody('/n')),
    getEphemerals: request(1, Op.getEphemerals, pathBody('/')),
    getExact: request(1, Op.getExact, pathBody('/n', true)),
    listRecursive: request(1, Op.listRecursive, (writer) => {
      writer.ustring('/n');
      writer.i32(1_000);
    }),
  };
}

/** Stops after the first turn of the end of a session, whose ephemerals are all watched. */
function paused(prepare?: (server: TestServer, reader: InstantPeer) => void) {
  const server = new TestServer({ keeperExtensions: true });
  const [owner, watcher, reader] = [server.client(), server.client(), server.client()];
  const connection = [...server.context.connections].at(-1) as Connection;
  const create = (path: string, flags: number) =>
    request(1, Op.create, createBody(path, '', flags));
  const kept = times(400, (i) => create(`/n/kept-${i}`, 0));
  server.exchange(owner, create('/n', 0), ...kept, ...PATHS.map((path) => create(path, 1)));
  // The listing fills the cache of child lists.
  server.exchange(owner, request(1, Op.getChildren, pathBody('/n', false)));
  server.exchange(watcher, ...PATHS.map((path) => exists(path, true)));
  prepare?.(server, reader);
  const { watches } = server.replica;
  watches.matchesPerTurn = 1;
  owner.send(request(9, Op.closeSession));
  while (watches.count >= PATHS.length) server.clock.runTurn();
  /** What the reader receives for these frames, while the match is still unfinished. */
  function meanwhile(...frames: Uint8Array[]) {
    const before = replies(reader).length;
    reader.send(Buffer.concat(frames));
    for (let turn = 0; turn < 4; turn++) server.clock.runTurn();
    expect(watches.count).toBeGreaterThan(PATHS.length / 2);
    return replies(reader).slice(before);
  }
  return { server, reader, connection, meanwhile };
}

it('the tests cover every read', () => {
  const reads = Object.entries(TRAITS).filter(([, { kind }]) => kind === 'read');
  expect(Object.keys(readsOf(false)).sort()).toEqual(reads.map(([name]) => name).sort());
});

it.each(Object.entries(readsOf(false)))('%s runs, and shows the whole command', (_, frame) => {
  const { server, reader, meanwhile } = paused();
  const early = meanwhile(frame);
  server.clock.settle();
  expect(early).toMatchObject([{ err: Err.ok }]);
  expect(early).toEqual(server.exchange(reader, frame).slice(1));
});

it('a ping is answered', () => {
  expect(paused().meanwhile(request(Xid.ping, Op.ping))).toMatchObject([{ xid: Xid.ping }]);
});

it.each([
  ...Object.entries(readsOf(true)),
  ['a write', write],
  ['a malformed read', request(1, Op.getData)],
])('%s, which may set a watch or change data, waits with what follows it', (_, frame) => {
  const { server, reader, meanwhile } = paused();
  const last = request(7, Op.exists, pathBody('/n', false));
  expect(meanwhile(exists('/n/0'), frame, last)).toMatchObject([{ err: Err.noNode }]);
  server.clock.settle();
  expect(replies(reader).map(({ xid }) => xid)).toEqual([1, frame === write ? 2 : 1, 7]);
});

it.each([PATHS[0], PATHS.at(-1)] as string[])(
  'a client that watches %s gets the event before it reads the change',
  (path) => {
    const { server, reader, meanwhile } = paused((server, reader) => {
      server.exchange(reader, exists(path, true));
      Object.assign(server.replica.watches, { directPerTurn: 0, fewWatchers: 0 });
    });
    expect(meanwhile(exists(path)).filter(({ xid }) => xid === 1)).toEqual([]);
    server.clock.settle();
    expect(replies(reader).map(({ xid }) => xid)).toEqual([1, Xid.notification, 1]);
  },
);

it('a read that was delayed for received entries runs when that delay ends', () => {
  const { server, meanwhile } = paused();
  const { readDelay } = server.replica;
  server.replica.delayRead = (client, id, nowMs) => readDelay.begin(client, id, Infinity, nowMs);
  expect(meanwhile(exists('/n/0'), exists('/n'))).toEqual([]);
  readDelay.tick(server.clock.monotonicMs() + DELAY_MS_MAX);
  expect(meanwhile().map(({ err }) => err)).toEqual([Err.noNode, Err.ok]);
});

it('a session that the command has ended reads nothing', () => {
  const { server, connection, meanwhile } = paused();
  const { sessions } = server.state;
  const get = sessions.get.bind(sessions);
  sessions.get = (high, low) => (low === connection.attachment?.low ? undefined : get(high, low));
  expect(meanwhile(exists('/n'))).toEqual([]);
});
