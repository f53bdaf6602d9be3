import { edit, type PlantedBug } from './bug.ts';

const common = { layer: 'consensus', scenario: 'slow', breaks: 'slow but working' } as const;

/** Failure detection that takes a slow peer for a dead one. */
export const SLOWNESS_BUGS: readonly PlantedBug[] = [
  {
    ...common,
    name: 'only whole messages show that a peer is alive',
    edits: [edit('cluster/transport/peers.ts', 'this.replica?.inbox.onBytes(id);', '')],
    isFast: true,
  },
  {
    ...common,
    name: 'the election timeout never grows',
    edits: [edit('paxos/patience.ts', 'this.slowAt = this.now;', '')],
  },
  {
    ...common,
    name: 'a repeated read index request voids the answer to the first',
    edits: [
      edit(
        'replica/pipeline/read-index-queue.ts',
        'group.numbers.push(number);',
        'group.numbers[0] = number;',
      ),
    ],
  },
];
