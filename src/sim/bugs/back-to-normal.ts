import type { Options } from '../options.ts';
import { edit, FAST_ELECTIONS, type PlantedBug } from './bug.ts';

const CALM: Partial<Options> = {
  backToNormal: true,
  fillsDisks: false,
  skipsWeeks: false,
  faults: [],
  safetyMs: 1_000,
  clients: 1,
  timeoutsMs: [4_000],
  thinkMs: 200,
  steps: ['write'],
  joined: 0,
  gossip: false,
  sealed: false,
  lines: [...FAST_ELECTIONS, 'snapSizeLimitInKb=16'],
};

const FULL_DISKS: Partial<Options> = { ...CALM, fillsDisks: true };

/** Bugs that turn a passing fault into a lasting one. */
export const BACK_TO_NORMAL_BUGS: readonly PlantedBug[] = [
  {
    name: 'a snapshot that found no disk space is not repeated',
    layer: 'storage',
    breaks: 'a minute after the disks have space again, no server reports a problem',
    edits: [edit('server/replica/snapshotter.ts', "await this.ensure({ need: 'requested' });", '')],
    focus: FULL_DISKS,
    isFast: true,
  },
  {
    name: 'a leader with a full disk hands over to a server that is full too',
    layer: 'replica',
    breaks: 'a leader hands over only to a better server',
    edits: [
      edit(
        'server/cluster/leadership/candidacy.ts',
        'keepsUp && candidacyOf(id).isHealthy',
        'keepsUp',
      ),
    ],
    focus: FULL_DISKS,
    isFast: true,
  },
  {
    name: 'a closed lease that was withheld is reported forever',
    layer: 'sessions',
    breaks: 'an ensemble without clients comes to rest',
    edits: [
      edit(
        'core/liveness/leases.ts',
        'lease.isWithheld = false;\n    lease.revokedUntilMs',
        "lease.isWithheld &&= lease.state === 'closed';\n    lease.revokedUntilMs",
      ),
    ],
    focus: {
      ...CALM,
      clients: 3,
      timeoutsMs: [4_000, 4_000, 4_000],
      steps: ['closeSession'],
      faults: ['slowDisk'],
      faultEveryMs: 300,
      safetyMs: 6_000,
      thinkMs: 20,
    },
    isFast: true,
  },
  {
    name: 'the sweep for expired sessions keeps its time in 32 bits',
    layer: 'sessions',
    breaks: 'a lock expires on time after 50 days',
    edits: [edit('core/liveness/expiry.ts', 'floor(nowMs / this', 'floor((nowMs >>> 0) / this')],
    focus: { ...CALM, skipsWeeks: true },
  },
  {
    name: 'a limit that has refused a request stays full',
    layer: 'server',
    breaks: 'a limit is reported for a minute after its last refusal',
    edits: [
      edit('server/admin/limit-usage.ts', 'refused !== known.count && refused > 0', 'refused > 0'),
    ],
    focus: { ...CALM, steps: ['exact'], safetyMs: 3_000, thinkMs: 10 },
  },
  {
    name: "a tenant's refusal is reported forever",
    layer: 'server',
    breaks: 'a refusal is reported for two minutes',
    edits: [
      edit(
        'server/port/policy/monitor.ts',
        'return at >= this.record.second - CURRENT_MS / 1_000;',
        'return at >= 0;',
      ),
    ],
    focus: { ...CALM, steps: ['tenants'], safetyMs: 3_000, thinkMs: 10 },
  },
];
