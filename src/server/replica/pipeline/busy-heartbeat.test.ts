import { expect, it } from 'vitest';
import { viewOf } from '../../../common/base/bytes.ts';
import { CreateMode, Op } from '../../../common/protocol/constants.ts';
import { encodeWrite, type Write } from '../../../core/state/commands.test-helper.ts';
import { Identities } from '../../../core/state/identities.ts';
import { TestGroup } from '../group.test-helper.ts';
import { NO_PEERS } from '../peer-port.ts';
import { BusyHeartbeat } from './busy-heartbeat.ts';

const EPHEMERALS = 300;

it('every replica sends heartbeats while it deletes ephemerals, and while it releases them', () => {
  const group = new TestGroup();
  const leader = group.leader();
  const { attachment } = group.client(leader);
  const write = (request: Write) => {
    const body = encodeWrite(request);
    const { commands } = group.replica(leader);
    commands.write(attachment, request.opcode, 1, Identities.none, viewOf(body), 0, body.length);
    group.clock.advance(1);
  };
  const others = group.replica(leader).state.tree.count;
  for (let i = 0; i < EPHEMERALS; i++)
    write({ opcode: Op.create, path: `/${i}`, data: '', flags: CreateMode.ephemeral });
  const seen = new Set();
  group.onSend = (from, { type }) => {
    const { removed, count } = group.replica(from).state.tree;
    if (!removed.isEmpty) seen.add(`${from} ${type} ${count > others ? 'during' : 'after'}`);
  };
  write({ opcode: Op.closeSession });
  const expected = [1, 2, 3].flatMap((id) => {
    const type = id === leader ? 'heartbeat' : 'heartbeatReply';
    return [`${id} ${type} during`, `${id} ${type} after`];
  });
  expect([...seen].sort()).toEqual(expected.sort());
  expect(new Set([1, 2, 3].map((id) => group.digest(id))).size).toBe(1);
});

it.each([
  ['the leader', true],
  ['the leader', false],
  ['both followers', true],
  ['both followers', false],
])('%s busy for 3 s: the leader stays only with heartbeats (%s)', (who, sends) => {
  const group = new TestGroup();
  const leader = group.leader();
  const busy = who === 'the leader' ? [leader] : group.followers();
  const running = [1, 2, 3].filter((id) => !busy.includes(id));
  const { clock } = group;
  clock.advance(200);
  const startedAtMs = clock.monotonicMs();
  let flushes = 0;
  const heartbeats = busy.map((id) => {
    group.cutOff(id);
    group.asleep.add(id);
    const port = {
      ...NO_PEERS,
      send: (to, message) => group.replica(to).inbox.onMessage(id, message),
      flush: () => flushes++,
    };
    const { paxos } = group.replica(id);
    const busySinceMs = () => startedAtMs;
    return new BusyHeartbeat({ clock, paxos, port, heartbeatMs: 100, busySinceMs });
  });
  for (let ms = 0; ms < 3_000; ms += 10) {
    clock.advance(10);
    if (sends) for (const heartbeat of heartbeats) heartbeat.sendIfDue();
  }
  const stays = running.every((id) => group.replica(id).paxos.status.leaderId === leader);
  expect(stays).toBe(sends);
  expect(flushes).toBe(sends ? 30 * busy.length : 0);
});
