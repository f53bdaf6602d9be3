// The models that check.mjs runs. README.md explains the bounds and the rules.
//
// bounds      the macros of each exhaustive search in CI
// long        those of --long
// rules       each must give a counterexample when it is switched off, within the first bounds
// boundsFor   other bounds for the counterexamples of some rules
// variants    further counterexamples of some rules: RULE.NAME, and the bounds that lead to it
// off         the macros that switch a rule off

const paxos = { off: (rule) => [`WITHOUT_${rule}`, 'REPLAYABLE'] };
const LONGER = [
  { ROUNDS: 4, SLOTS: 2 },
  { ROUNDS: 3, SLOTS: 3 },
];
const quorums = (VOTERS, ELECTION, WRITE, BALLOTS) => ({ VOTERS, ELECTION, WRITE, BALLOTS });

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
    rules: ['STOP_SIGN_IS_LAST', 'RESET_BALLOT', 'NEW_IDENTITY', 'ENDORSER_DECIDES'],
    boundsFor: { ENDORSER_DECIDES: { ROUNDS: 3, SLOTS: 3 } },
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
      ...[
        'START_STATE',
        'SAVED_START_STATE',
        'SAVED_MARK',
        'MARKED_ENDORSEMENT',
        'A_PEER_REMEMBERS',
      ],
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
    name: 'quorums',
    bounds: [quorums(5, 3, 3, 3), quorums(5, 2, 4, 2), quorums(5, 4, 2, 2), quorums(3, 1, 3, 3)],
    long: [quorums(5, 2, 4, 3), quorums(5, 4, 2, 3), quorums(4, 2, 3, 3), quorums(6, 3, 4, 2)],
    rules: ['PROMISE_CHECK', 'FORGET_PROMISE', 'LATE_REPAIR'],
    boundsFor: { PROMISE_CHECK: quorums(5, 3, 3, 2), LATE_REPAIR: quorums(5, 2, 4, 2) },
    ...paxos,
  },
  {
    name: 'lineage',
    bounds: [{ EVENTS: 4 }, { EVENTS: 7 }],
    long: [{ EVENTS: 20 }],
    rules: [
      ...['SUCCESSOR_HOLDS', 'HOLD_EXPIRES', 'HOLD_ENDS_WITH_RIVAL', 'HELD_HOLDS_NOBODY'],
      ...['SUCCESSOR_HAS_FORMED', 'RECOVER_COUNTS', 'ONLY_WITHOUT_LEADER', 'TIE_BREAK'],
      ...['KEEPS_LATER_WRITES', 'COMPARES_AGAIN', 'SERVING_KEEPS_DATA', 'LEADER_KEEPS_DATA'],
      'ORDER_NEEDS_NAME',
    ],
    // The shortest counterexamples of these two rules have siblings, which take other code paths.
    variants: {
      'HOLD_EXPIRES.successor': { EVENTS: 4, SIBLINGS: 0 },
      'HELD_HOLDS_NOBODY.successor': { EVENTS: 4, SIBLINGS: 0 },
    },
    off: (rule) => [`OFF=${rule}`, 'REPLAYABLE'],
  },
];

/** The searches that must find a counterexample. `name` is that of its file. */
export function counterexamplesOf({ rules, bounds, boundsFor = {}, variants = {} }) {
  const first = rules.map((rule) => [rule, boundsFor[rule] ?? bounds[0]]);
  const all = [...first, ...Object.entries(variants)];
  return all.map(([name, within]) => ({ name, rule: name.split('.')[0], bounds: within }));
}
