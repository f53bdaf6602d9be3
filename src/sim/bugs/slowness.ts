import { edit, type PlantedBug } from './bug.ts';

const common = { layer: 'consensus', scenario: 'slow', breaks: 'slow but working' } as const;

/** Failure detection that takes a slow peer for a dead one, or waits too long for a peer. */
export const SLOWNESS_BUGS: readonly PlantedBug[] = [
  {
    ...common,
    name: 'only whole messages show that a peer is alive',
    edits: [edit('server/cluster/transport/peers.ts', 'this.replica.inbox.onBytes(id);', '')],
    isFast: true,
  },
  {
    ...common,
    scenario: 'all-sick',
    name: 'the election timeout never grows',
    edits: [edit('core/paxos/adaptive-timeouts.ts', 'this.slowAt = this.now;', '')],
  },
  {
    ...common,
    name: 'a repeated read index request voids the answer to the first',
    edits: [
      edit(
        'server/replica/pipeline/read-index-queue.ts',
        'group.numbers.push(number);',
        'group.numbers[0] = number;',
      ),
    ],
  },
  {
    ...common,
    scenario: 'outage',
    name: 'an established client waits no longer for a leader than a handshake',
    edits: [edit('core/liveness/leaderless.ts', 'client.isEstablished &&', 'false &&')],
    isFast: true,
  },
  {
    ...common,
    scenario: 'outage',
    name: 'a server that is cut off keeps its clients for syncLimit',
    edits: [edit('core/liveness/leaderless.ts', 'Math.min(shareMs, syncLimitMs)', 'syncLimitMs')],
  },
  {
    ...common,
    scenario: 'outage',
    name: "an open connection waits for TCP's retransmission after an outage",
    edits: [edit('server/cluster/transport/out-link.ts', 'this.outages?.check(nowMs);', '')],
  },
  {
    ...common,
    scenario: 'sick-leader',
    name: "one peer's late messages raise the election timeout",
    edits: [
      edit('core/paxos/adaptive-timeouts.ts', 'this.isRecent(this.unsettledAt) ||', 'true ||'),
    ],
    isFast: true,
  },
];
