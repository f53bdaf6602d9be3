// The scenarios, as plain data, so that a stored result can be tied to its scenario.
//
// A scenario has `steps`, and each step runs its `actions` of actions.mjs in order. A step with a
// `title` is recorded; the others prepare. `faulty` names the server that the actions strike, if
// they strike only one. `isAlone` scenarios need so much CPU time that they would disturb others.
//
// `title`, `lacksLeader` and `outageSeconds` only describe a step. `lacksLeader` says which servers
// may be without a leader for a while: `all`, or the `faulty` one.

const SERVERS = ['leader', 'follower'];
const OUTAGE_SECONDS = [1, 3, 5, 8];
/** Longer than every session timeout, so that a client which does not move loses its session. */
const LASTING_MS = 35_000;
/** The session timeout that docs/reference/networks.md asks for with the largest values here. */
export const LONG_SESSION_SECONDS = 40;
const DEFAULTS = { sessionSeconds: [6, 18, 30], pauseMs: 100 };

const subject = (faulty) => (faulty === 'leader' ? 'The leader' : 'A follower');

function single(name, title, actions, { lacksLeader, outageSeconds, ...options } = {}) {
  return { name, ...DEFAULTS, ...options, steps: [{ title, lacksLeader, outageSeconds, actions }] };
}

function strikes(faulty, name, predicate, actions, options = {}) {
  const lacksLeader = faulty === 'leader' ? 'all' : 'faulty';
  const title = `${subject(faulty)} ${predicate}`;
  return single(`${faulty}-${name}`, title, actions, { faulty, lacksLeader, ...options });
}

const failures = SERVERS.flatMap((faulty) => {
  const cut = (name, predicate, routes) =>
    strikes(faulty, name, predicate, [['cut', routes, LASTING_MS]], {
      outageSeconds: LASTING_MS / 1_000,
    });
  return [
    strikes(faulty, 'hangs', 'hangs', [['pause', 'faulty', LASTING_MS]]),
    cut('cut', 'is cut off from its peers', 'peers'),
    cut('cut-in', 'receives nothing from its peers', 'fromPeers'),
    cut('cut-out', 'cannot send to its peers', 'toPeers'),
  ];
});

const kills = SERVERS.map((faulty) =>
  strikes(faulty, 'killed', 'is killed', [['kill'], ['wait', 3_000]]),
);

const outages = OUTAGE_SECONDS.flatMap((seconds) => {
  const outage = (name, place, routes, options) =>
    single(
      `outage-${name}-${seconds}`,
      `Outage of ${seconds} s ${place}`,
      [['cut', routes, seconds * 1_000]],
      options,
    );
  const lacking = (lacksLeader, faulty) => ({ lacksLeader, faulty, outageSeconds: seconds });
  return [
    outage('servers', 'between all servers', 'servers', lacking('all')),
    outage('leader', "on the leader's link", 'link', lacking('all', 'leader')),
    outage('follower', "on a follower's link", 'link', lacking('faulty', 'follower')),
    outage('clients', 'between clients and servers', 'clients'),
  ];
});

/** The first stages are too mild for an election, so that adaptive timeouts can get used to them. */
const ILLNESSES = {
  loss: [
    ...[10, 20, 30].map((percent) => ['lose', 'link', percent, 4_000]),
    ['lose', 'link', 45, 25_000],
  ],
  pauses: [500, 550, 550, 600, 600, 1_000, 1_000, 2_000, 2_000, 4_000, 4_000, 4_000].flatMap(
    (ms) => [
      ['pause', 'faulty', ms],
      ['wait', Math.max(500, ms / 3)],
    ],
  ),
  disk: [100, 200, 400, 800, 1_600, 3_200].map((ms) => ['slowDisk', ms, 5_000]),
};

const illnesses = SERVERS.flatMap((faulty) => [
  strikes(faulty, 'loss', 'loses more and more packets, up to 45 %', ILLNESSES.loss),
  strikes(faulty, 'pauses', 'pauses longer and longer, up to 4 s', ILLNESSES.pauses),
  strikes(faulty, 'disk', 'syncs more and more slowly, up to 3.2 s', ILLNESSES.disk, {
    lacksLeader: undefined,
  }),
]);

const halfWorking = [
  ...[5, 16].map((seconds) =>
    strikes(
      'follower',
      `lag-${seconds}`,
      `lags by ${seconds} s`,
      [['lag', seconds * 1_000, LASTING_MS]],
      { lacksLeader: undefined },
    ),
  ),
  strikes('follower', 'mtu', 'loses its large packets', [
    ['values', 30, 4_000],
    ['dropLarge', 'toPeers', LASTING_MS],
  ]),
  single(
    'sidecars',
    'Five outages of 4.5 s between servers with sidecar proxies',
    Array.from({ length: 5 }).flatMap(() => [
      ['cut', 'servers', 4_500],
      ['wait', 6_000],
    ]),
    { lacksLeader: 'all', outageSeconds: 4.5, hasSidecars: true },
  ),
];

const CONDITIONS = {
  bandwidth: { title: '4 Mbit/s', mbit: 4, valueBytes: 900_000 },
  cpu: { title: '3 % of a core', cpuShare: 0.03 },
  quota: { title: '10 % of a core', cpuShare: 0.1 },
  delay: { title: '600 ms round trip', roundTripMs: 600 },
  loss: { title: '5 % loss', lossPercent: 5 },
  disk: { title: '300 ms fsync', syncMs: 300 },
};

/** All servers run under one or more lasting conditions, and must then survive a partition. */
function lasting(names, hasTls) {
  const parts = names.map((name) => CONDITIONS[name]);
  const { title: _, valueBytes = 0, ...condition } = Object.assign({}, ...parts);
  const title = [...parts.map((part) => part.title), ...(hasTls ? ['TLS'] : [])].join(', ');
  const writing = [
    ['values', LONG_SESSION_SECONDS, valueBytes],
    ['wait', 15_000],
    ['values', LONG_SESSION_SECONDS, 0],
  ];
  return {
    name: `all-${names.join('+')}${hasTls ? '-tls' : ''}`,
    sessionSeconds: [...DEFAULTS.sessionSeconds, LONG_SESSION_SECONDS],
    pauseMs: 500,
    condition,
    hasTls,
    // With delay or loss, TCP reaches only a part of a link's bandwidth.
    settings: condition.mbit && parts.length > 1 ? { syncLimit: 15 } : {},
    steps: [
      { title: `All servers: ${title}`, actions: writing },
      {
        title: 'The same, with an outage of 12 s between them',
        lacksLeader: 'all',
        outageSeconds: 12,
        // Longer than `syncLimit`, so that ZooKeeper's servers must connect again too.
        actions: [['cut', 'servers', 12_000]],
      },
    ],
  };
}

const snapshot = {
  name: 'snapshot',
  ...DEFAULTS,
  faulty: 'follower',
  isAlone: true,
  // Frequent snapshots let the servers trim their logs while the follower is away.
  settings: { snapSizeLimitInKb: 8_192, 'quoll.undoBytes': 0 },
  steps: [
    { actions: [['kill'], ['fill', 100_000, 100_000_000]] },
    { title: 'A follower catches up by a snapshot of 100,000 znodes', actions: [['catchUp']] },
  ],
};

const bulkImport = {
  name: 'import',
  ...DEFAULTS,
  isAlone: true,
  steps: [
    { actions: [['watch', 200]] },
    { title: '15,000 znodes are imported beside 200 watchers', actions: [['import', 60, 250]] },
  ],
};

/** Neighbours in this list run at the same time, and should take about equally long. */
export const SCENARIOS = [
  ...failures,
  ...illnesses,
  ...halfWorking,
  single('disks', 'All disks take 1 s for each sync', [['slowDisk', 1_000, 15_000]]),
  ...kills,
  single('pause', 'All machines pause for 8 s', [['pause', 'machines', 8_000]], {
    lacksLeader: 'all',
  }),
  ...outages,
  ...Object.keys(CONDITIONS).flatMap((name) => [lasting([name], false), lasting([name], true)]),
  single('restart', 'All servers restart in turn', [['restartInTurn']], {
    lacksLeader: 'all',
    isAlone: true,
  }),
  snapshot,
  bulkImport,
];

/** Also makes the scenarios with several conditions, such as `all-delay+loss-tls`. */
export function scenarioOf(name) {
  const listed = SCENARIOS.find((scenario) => scenario.name === name);
  if (listed !== undefined) return listed;
  const [, joined = '', tls] = /^all-([a-z+]+)(-tls)?$/.exec(name) ?? [];
  const names = joined.split('+');
  if (names.every((one) => Object.hasOwn(CONDITIONS, one))) return lasting(names, Boolean(tls));
  const known = SCENARIOS.map((scenario) => scenario.name).join(', ');
  throw new Error(`unknown scenario "${name}"; use all-A+B or one of ${known}`);
}

/** The scenario without the fields that only describe it. */
export function definitionOf(scenario) {
  const steps = scenario.steps.map(({ title, actions }) => ({ isRecorded: !!title, actions }));
  return { ...scenario, steps };
}
