import { addressText, bytesText } from '../../common/base/format.ts';
import { printable } from '../../common/base/printable.ts';
import { type Assessment, assess } from '../../server/health/ensemble/assess.ts';
import { type EnsemblePoll, shortVersion } from '../../server/health/ensemble/facts.ts';
import { missingReportsText } from '../../server/health/ensemble/reachability.ts';
import { columns, paint } from '../terminal.ts';
import { findingsText } from './findings-text.ts';

const COLOURS = { healthy: 'green', degraded: 'yellow', unavailable: 'red' } as const;

const HEADINGS = [
  'server',
  'address',
  'role',
  'lag',
  'version',
  'disk used',
  'disk free',
  'history',
  'uptime',
];

const AGE_UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
] as const;

/** The output of `quoll status --json`. Null means unknown. */
export interface StatusReport extends Assessment {
  /** Whose reports the verdict lacks, and how to get them. Null if it lacks none. */
  readonly incomplete: string | null;
  readonly members: readonly {
    readonly id: number | null;
    readonly address: string | null;
    readonly role: string;
    readonly lag: number | null;
    readonly version: string | null;
    readonly diskUsedBytes: number | null;
    readonly diskFreeBytes: number | null;
    /** How far back `quoll undo` can go with this server's files. */
    readonly historyMs: number | null;
    readonly uptimeMs: number | null;
  }[];
  /** `heldBy` is for scripts that read it. No server holds a level back. */
  readonly featureLevel: { readonly level: number; readonly heldBy: readonly [] } | null;
  /** Null if no server archives. */
  readonly archive: {
    readonly lagMs: number;
    /** The id of the server that uploads. */
    readonly uploader: number | null;
    readonly failing: boolean;
  } | null;
}

export function reportOf(poll: EnsemblePoll): StatusReport {
  const members = poll.members.map((member) => ({
    id: member.id ?? null,
    address: member.peer ? addressText(member.peer) : null,
    role: member.mode ?? (member.error === undefined ? 'not-serving' : 'unreachable'),
    lag: member.lag ?? null,
    version: shortVersion(member),
    diskUsedBytes: member.usedBytes ?? null,
    diskFreeBytes: member.health?.volume?.freeBytes ?? null,
    historyMs: member.health?.historyMs ?? null,
    uptimeMs: member.uptimeMs ?? null,
  }));
  const levels = poll.members.flatMap(({ health }) => health?.featureLevels?.current ?? []);
  return {
    ...assess(poll),
    incomplete: missingReportsText(poll),
    members,
    archive: archiveOf(poll),
    featureLevel: levels.length === 0 ? null : { level: Math.max(...levels), heldBy: [] },
  };
}

/** The uploader knows the lag exactly. The others learn of each upload afterwards. */
function archiveOf({ members }: EnsemblePoll): StatusReport['archive'] {
  const views = members.flatMap(({ id, health }) =>
    health?.archive === undefined ? [] : { ...health.archive, id: id ?? null },
  );
  const [best] = views.sort(
    (a, b) => Number(b.isUploader) - Number(a.isUploader) || a.lagMs - b.lagMs,
  );
  if (best === undefined) return null;
  const failing = views.some(({ isFailing }) => isFailing);
  return { lagMs: best.lagMs, uploader: best.isUploader ? best.id : null, failing };
}

function archiveLine({ archive, findings }: StatusReport): string {
  if (archive === null) return '';
  const { lagMs, uploader, failing } = archive;
  if (failing && lagMs === 0) return 'archive: requests are failing\n';
  const lacksKey = findings.some(({ code }) => /^archive-(old-)?key-missing$/.test(code));
  const current = lacksKey ? 'a key is missing' : 'up to date';
  const lag = lagMs === 0 ? current : `${(lagMs / 1_000).toFixed(1)} s behind`;
  const by = uploader === null ? '' : `, server ${uploader} uploads`;
  return `archive: ${printable(lag + (failing ? ', requests are failing' : by))}\n`;
}

/** Rounded down, in a unit that `--until` accepts. */
function ageText(ms: number): string {
  const [unit, unitMs] = AGE_UNITS.find(([, length]) => ms >= 2 * length) ?? ['s', 1_000];
  return `${Math.floor(ms / unitMs)}${unit}`;
}

export function reportText(report: StatusReport, colours: boolean): string {
  const rows = report.members.map(({ id, address, role, lag, version, ...figures }) => [
    ...[id, address, role, lag, version].map((cell) => printable(`${cell ?? '-'}`)),
    ...[figures.diskUsedBytes, figures.diskFreeBytes].map((n) => (n === null ? '-' : bytesText(n))),
    ...[figures.historyMs, figures.uptimeMs].map((ms) => (ms === null ? '-' : ageText(ms))),
  ]);
  const status = paint(colours, COLOURS[report.status], report.status);
  const level = report.featureLevel
    ? `feature level: ${printable(`${report.featureLevel.level}`)}\n`
    : '';
  const gap = report.incomplete === null ? '' : ` (incomplete: ${printable(report.incomplete)})`;
  return `${columns([HEADINGS, ...rows])}\n${status}: ${report.summary}${gap}\n${archiveLine(report)}${level}${findingsText(report.findings, colours)}`;
}
