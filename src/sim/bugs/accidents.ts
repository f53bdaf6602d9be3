import type { Options } from '../options.ts';
import { edit, type PlantedBug, UNCHECKED } from './bug.ts';

const layer = 'accidents';

function accidents(...faults: string[]): Partial<Options> {
  return { faults, lies: false, faultEveryMs: 500, safetyMs: 6_000, thinkMs: 100 };
}

/** Bugs in the handling of copied and rolled-back volumes. */
export const ACCIDENT_BUGS: readonly PlantedBug[] = [
  {
    name: 'a copy dials the addresses in its log',
    layer,
    breaks: 'a server contacts only the ensemble that its file names',
    edits: [
      edit(
        'server/cluster/admission/address-book.ts',
        'if (peerNotes.trustsLog) return members;',
        'return members;',
      ),
    ],
    focus: accidents('cloneEnsemble'),
    isFast: true,
  },
  {
    name: "any process with a voter's identity votes",
    layer,
    breaks: 'a copy never votes',
    edits: [
      edit(
        'server/cluster/admission/duplicate-ids.ts',
        'sender !== null && this.verified.get(id) === hexOf(sender.process)',
        'sender !== null',
      ),
    ],
    focus: accidents('copyStandsIn'),
    isFast: true,
  },
  {
    name: 'a voter ignores what its peers remember of it',
    layer,
    breaks: 'a voter that was rolled back does not vote',
    edits: [
      edit(
        'server/cluster/admission/rollbacks.ts',
        'paxos.recall(remembered, configurationId, had)',
        'false',
      ),
    ],
    focus: accidents('rollBackWithoutLeader'),
    isFast: true,
  },
  {
    name: 'a rolled-back voter counts for a deposed leader',
    layer,
    breaks: 'a voter that was rolled back votes only under a fresh ballot',
    edits: [edit('core/paxos/paxos-state.ts', '!this.freshBallots.has(ballot)', 'false')],
    focus: accidents('rollBackAmidFaults'),
  },
  {
    name: 'a former sole voter does not wait for the voters in its file',
    layer,
    breaks: 'a server serves only after a quorum of its file has answered',
    edits: [
      edit(
        'server/cluster/admission/election-plan.ts',
        ' || awaited !== null || serverAhead !== null',
        '',
      ),
    ],
    focus: {
      ...accidents('editFiles', 'rollBack', 'rollBack'),
      deploys: true,
      servers: 1,
      safetyMs: 10_000,
    },
  },
  {
    name: 'an old member gives way although it has later writes',
    layer,
    breaks: 'only an operator gives up acknowledged writes',
    edits: [edit('server/cluster/lineage/later-writes.ts', '? null : why;', '? why : why;')],
    scenario: 'succession',
  },
  {
    name: 'a successor goes on serving beside its ancestor',
    layer,
    breaks: 'an ensemble and its successor never both serve',
    edits: [
      edit(
        'server/cluster/lineage/service-plan.ts',
        'return hasLeader ? begins : stays;',
        'return stays;',
      ),
      UNCHECKED,
    ],
    scenario: 'relatives',
  },
  {
    name: "a clone's volume counts like the voter's own",
    layer,
    breaks: 'only a quorum stops a quorum',
    edits: [
      edit(
        'server/cluster/admission/used-addresses.ts',
        '!a.some((one) => b.includes(one))',
        'false',
      ),
    ],
    scenario: 'stray-volume',
    isFast: true,
  },
  {
    name: 'one old volume stops its successor',
    layer,
    breaks: 'a successor stops only for an ancestor that has a leader',
    edits: [
      edit(
        'server/cluster/lineage/service-plan.ts',
        'return hasLeader ? begins : stays;',
        'return begins;',
      ),
      UNCHECKED,
    ],
    scenario: 'old-volume',
    isFast: true,
  },
  {
    name: 'a hold outlasts a stale DNS record',
    layer,
    breaks: 'a glimpse of another ensemble changes nothing for good',
    edits: [
      edit('server/cluster/lineage/service-plan.ts', 'return hold.isNamed ||', 'return true ||'),
      UNCHECKED,
    ],
    scenario: 'stale-name',
  },
  {
    name: 'resolve empties an ensemble that only a stale DNS record leads to',
    layer,
    breaks: 'a glimpse of another ensemble changes nothing for good',
    edits: [
      edit('server/cluster/lineage/service-plan.ts', 'isRelative && one.isNamed', 'isRelative'),
      edit('server/runtime/operator/resolve.ts', '!isNamed || !hasCalled', '!hasCalled'),
      UNCHECKED,
    ],
    scenario: 'stale-name',
  },
  {
    name: 'siblings ignore each other',
    layer,
    breaks: 'of relatives in contact, at most one takes writes',
    edits: [
      edit(
        'server/cluster/lineage/relatives.ts',
        "isSibling ? 'sibling' : 'unrelated'",
        "'unrelated'",
      ),
    ],
    scenario: 'relatives',
    isFast: true,
  },
  {
    name: 'relatives are recognized only by the spelling of their addresses',
    layer,
    breaks: 'of relatives in contact, at most one takes writes',
    edits: [edit('server/cluster/lineage/relatives.ts', 'peer.details.isAtHome', 'false')],
    scenario: 'relatives',
  },
  {
    name: 'recover ranks conflicting histories by length',
    layer,
    breaks: 'the operator chooses between conflicting histories',
    edits: [
      edit(
        'server/cluster/lineage/recovery-plan.ts',
        'if (conflicts || isClone) return',
        'if (false) return',
      ),
    ],
    scenario: 'conflicting-survivors',
    isFast: true,
  },
  {
    name: 'an empty server joins any of several ensembles',
    layer,
    breaks: 'an empty server joins only the ensemble that has a quorum of the listed servers',
    edits: [
      edit('server/cluster/bootstrap/choose-ensemble.ts', 'isOne(seen) ? seen : null', 'seen'),
    ],
    scenario: 'mixed-ensembles',
    isFast: true,
  },
  {
    name: "a bootstrap compares the servers' own lines",
    layer,
    breaks: "a server's own line only says where it binds",
    edits: [edit('server/cluster/bootstrap/texts.ts', 'owners.includes(x.id)', 'false')],
    scenario: 'port-mapping',
    isFast: true,
  },
  {
    name: 'a member with a conflicting history never rejoins',
    layer,
    breaks: 'conflicting history is reported and kept',
    edits: [
      edit('server/cluster/admission/member-admission.ts', 'this.gate.conflictingLeader', 'null'),
    ],
    focus: accidents('cloneEnsemble'),
  },
];
