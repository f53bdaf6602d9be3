import { expect, it } from 'vitest';
import { Writer } from '../../common/base/writer.ts';
import { Op } from '../../common/protocol/constants.ts';
import { CommandKind } from '../../core/state/command.ts';
import { encodeCommand, encodeWrite } from '../../core/state/commands.test-helper.ts';
import { type TestClient, TestGroup } from './group.test-helper.ts';

/** Without a key, any host that reaches the peer port can pose as an observer for any session. */
function forge(group: TestGroup, { attachment }: TestClient, sequence: number): void {
  const { high, low, generation } = attachment ?? { high: 0, low: 0, generation: 0 };
  const body = encodeWrite({ opcode: Op.delete, path: '/none', version: -1 });
  const command = { kind: CommandKind.write, opcode: Op.delete, high, low, generation };
  const writer = new Writer();
  writer.buffer(encodeCommand({ ...command, sequence, body }));
  const replica = group.replica(group.leader());
  expect(
    replica.inbox.onForward(300, replica.paxos.status.ballot, sequence, writer.written()),
  ).toBe(true);
  group.clock.advance(10);
}

it.each([
  ['the next of its writes', 2],
  ['one that comes much later', 9],
])(
  'a server lives on when somebody sends %s for a client, which has to attach anew',
  (_, sequence) => {
    const group = new TestGroup();
    group.leader();
    const [one] = group.followers();
    const [victim, other] = [group.client(one), group.client(one)];
    group.create(one, victim, '/a');
    group.clock.advance(10);
    forge(group, victim, sequence);
    expect(victim.told).toEqual(['attached', 'reply 1', 'detached']);
    group.create(one, other, '/b');
    group.clock.advance(10);
    expect(other.told).toEqual(['attached', 'reply 1']);
  },
);
