// The models that check.mjs runs. README.md explains the bounds and the rules.
//
// bounds      the macros of each exhaustive search in CI
// long        those of .ci/long
// rules       each must give a counterexample when it is switched off, within the first bounds
// off         the macros that switch a rule off
// isReplayed  src/sim/model replays its counterexamples on the real code

const paxos = { off: (rule) => [`WITHOUT_${rule}`, 'REPLAYABLE'], isReplayed: true };
const LONGER = [
  { ROUNDS: 4, SLOTS: 2 },
  { ROUNDS: 3, SLOTS: 3 },
];

export const MODELS = [
  {
    name: 'ballots',
    bounds: [{ ROUNDS: 3, SLOTS: 2 }],
    long: LONGER,
    rules: ['BEST_LOG', 'WHOLE_LOG', 'DURABLE_VOTE', 'READ_INDEX'],
    ...paxos,
  },
  {
    name: 'reconfiguration',
    bounds: [{ ROUNDS: 3, SLOTS: 2 }],
    long: LONGER,
    rules: ['STOP_SIGN_IS_LAST', 'RESET_BALLOT', 'NEW_IDENTITY'],
    ...paxos,
  },
  {
    name: 'corruption',
    bounds: [{ ROUNDS: 3, SLOTS: 2 }],
    long: LONGER,
    rules: ['CORRUPT_HAS_NO_VOTE', 'NEW_BALLOT_REPAIRS'],
    ...paxos,
  },
  {
    name: 'rollback',
    bounds: [
      { ROUNDS: 2, SLOTS: 2, WITNESSES: 1 },
      { ROUNDS: 3, SLOTS: 1, WITNESSES: 1 },
    ],
    long: [
      { ROUNDS: 3, SLOTS: 2, WITNESSES: 1 },
      { ROUNDS: 3, SLOTS: 1, WITNESSES: 2 },
    ],
    rules: [
      ...['WATERMARK', 'MARKED_PROMISE', 'FRESH_BALLOT', 'MARKED_REPLY', 'ABSTAIN'],
      ...['START_STATE', 'SAVED_START_STATE', 'SAVED_MARK', 'A_PEER_REMEMBERS'],
    ],
    ...paxos,
  },
  {
    name: 'rollback-reconfiguration',
    bounds: [{ ROUNDS: 3, SLOTS: 2, WITNESSES: 1 }],
    long: [{ ROUNDS: 4, SLOTS: 2, WITNESSES: 1 }],
    rules: ['MARK_OUTLASTS_STOP_SIGN', 'STOP_SIGN_REPAIRS_NOTHING'],
    ...paxos,
  },
  {
    name: 'lineage',
    bounds: [{ EVENTS: 4 }, { EVENTS: 7 }],
    long: [{ EVENTS: 20 }],
    rules: [
      ...['SUCCESSOR_HOLDS', 'HOLD_EXPIRES', 'HOLD_ENDS_WITH_RIVAL', 'HELD_HOLDS_NOBODY'],
      ...['SUCCESSOR_HAS_FORMED', 'RECOVER_COUNTS', 'ONLY_WITHOUT_LEADER', 'TIE_BREAK'],
      ...['KEEPS_LATER_WRITES', 'COMPARES_AGAIN', 'SERVING_KEEPS_DATA', 'ORDER_NEEDS_NAME'],
    ],
    off: (rule) => [`OFF=${rule}`],
  },
];
