import { edit, type PlantedBug } from './bug.ts';

const common = { layer: 'take-over', scenario: 'hand-back', isFast: true } as const;
const PROTOCOL = 'server/runtime/hand-back/protocol.ts';
const COORDINATOR = 'server/runtime/hand-back/coordinator.ts';
const STOP = "const answers = await askAll(self, ids, { ask: 'stop', run });";
const NO_FENCE_TOO_EARLY = 'no fence is lifted while Quoll could still acknowledge a write';
const NO_COPY_LACKS_A_WRITE = 'no installed copy lacks an acknowledged write';

/** Mistakes in going back to ZooKeeper. */
export const HAND_BACK_BUGS: readonly PlantedBug[] = [
  {
    ...common,
    name: 'a participant installs before the others have committed',
    breaks: NO_FENCE_TOO_EARLY,
    edits: [edit(PROTOCOL, "= allAre('committed') ||", '= true ||')],
  },
  {
    ...common,
    name: 'the exports of a hand-back are not compared',
    breaks: NO_COPY_LACKS_A_WRITE,
    // Safety must not depend on the hold, so writes go on while the members stop one by one.
    faultEdits: [
      edit('server/replica/replica.ts', 'this.holdsProposals = holds;', ''),
      edit(COORDINATOR, 'logEnd)).size === 1', 'logEnd)).size > 0'),
      edit(COORDINATOR, STOP, `await sleep(self.running.replica.clock, 30); ${STOP}`),
    ],
    edits: [edit(PROTOCOL, 'other.data !== own.data', 'false')],
  },
  {
    ...common,
    name: 'an export leaves out the entries that are not known to be decided',
    isFast: false,
    breaks: NO_COPY_LACKS_A_WRITE,
    edits: [edit('server/datadir/offline.ts', 'replay(state, undecided);', '')],
  },
];
