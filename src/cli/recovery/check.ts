import { existsSync } from 'node:fs';
import { hexOf } from '../../common/base/bytes.ts';
import { commandText } from '../../common/base/command-text.ts';
import { bytesText } from '../../common/base/format.ts';
import { isDiskError } from '../../common/io/disk.ts';
import { silentLogger } from '../../common/io/logger.ts';
import { NodeChecksums } from '../../common/io/node/checksums.ts';
import { NodeClock } from '../../common/io/node/clock.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import type { Directories } from '../../server/datadir/offline.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import type { CheckReport, StorageProblem } from '../../server/storage/checking/check.ts';
import { pathsOf } from '../../server/storage/files.ts';
import { openStorage } from '../../server/storage/storage.ts';
import type { RecoveryReport } from '../../server/storage/types.ts';
import { ExitCode } from '../exit-code.ts';
import { columns, paint, printFailure, printWarning, type Terminal } from '../terminal.ts';
import { checkDevice, type DeviceCheckReport } from './check-device.ts';

const NOT_FROM_DEVICE = 'Some reads may have come from the page cache, which can hide bad sectors.';
const AFTER_LOSS = `To see the zxid and time of the last transaction that is kept, run "quoll restore DIR --dry-run".
A standalone server will use the zxids of the discarded writes again. To avoid that, restore from
this directory before you start it: see docs/operating/recovery.md#corrupt-data.
`;

export interface CheckArguments {
  readonly dataLogDir?: string;
  readonly json?: boolean;
  readonly acceptLoss?: boolean;
}

/** Checks a data directory for corruption, and truncates it on request. The exit code is 0 or 3. */
export async function runCheck(
  dataDir: string,
  options: CheckArguments,
  terminal: Terminal,
): Promise<number> {
  if (!existsSync(pathsOf(dataDir).own)) {
    const message = `${dataDir} contains no Quoll data. Pass the dataDir of a server.`;
    if (options.json === true) terminal.out(asJson({ dataDir, whole: false, error: message }));
    else printFailure(terminal, message);
    return ExitCode.dataDirectory;
  }
  const { dataLogDir } = options;
  const place: Directories = dataLogDir === undefined ? { dataDir } : { dataDir, dataLogDir };
  let report = await checkAlone(place);
  let loss: RecoveryReport | null = null;
  if (options.acceptLoss === true && !isWhole(report) && !report.isIntactInCache) {
    // A log that is kept elsewhere must not be taken for one that is lost.
    if (report.segments === 0 && dataLogDir === undefined) {
      printFailure(terminal, noLogAdvice(dataDir));
      return ExitCode.invocation;
    }
    try {
      loss = await cutAtCorruption(place);
      report = await checkAlone(place);
    } catch (error) {
      if (loss !== null || !isDiskError(error, 'ELOCKED'))
        printWarning(terminal, 'the log may be partly truncated; the same command continues that');
      throw error;
    }
  }
  if (options.json === true) terminal.out(asJson(reportAsJson(dataDir, report, loss)));
  else printReport(dataDir, report, loss, terminal);
  return isWhole(report) ? ExitCode.ok : ExitCode.dataDirectory;
}

function noLogAdvice(dataDir: string): string {
  return (
    `nothing truncated: there is no log in ${dataDir}. If the server has a dataLogDir, pass it with ` +
    `--data-log-dir; if the log is lost, confirm with ${commandText`--data-log-dir ${dataDir}`}`
  );
}

/** Checks under the lock of the directory: what a running server appends would look torn. */
async function checkAlone(place: Directories): Promise<DeviceCheckReport> {
  const disk = new NodeDisk();
  const lock = await disk.lock(pathsOf(place.dataDir).own).catch((error: unknown) => {
    // A read-only copy of the data needs no lock.
    if (isDiskError(error, 'ELOCKED')) throw error;
    return null;
  });
  try {
    return await checkDevice(place);
  } finally {
    await lock?.release();
  }
}

/** Opens the storage as a server that accepts the loss would, and closes it. */
async function cutAtCorruption(place: Directories): Promise<RecoveryReport> {
  const storage = await openStorage(new NodeDisk(), {
    ...place,
    checksums: new NodeChecksums(),
    clock: new NodeClock(),
    logger: silentLogger,
    identityIfEmpty: null,
    acceptLoss: true,
  });
  try {
    await storage.loadSnapshot(async (snapshot) => {
      for await (const slice of snapshot.slices) void slice;
    });
    for await (const entries of storage.entries()) void entries;
    return storage.report;
  } finally {
    await storage.close();
  }
}

function isWhole(report: CheckReport): boolean {
  return !report.isCorrupt && !report.problems.some((problem) => problem.isFatal);
}

function asJson(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

function reportAsJson(
  dataDir: string,
  report: DeviceCheckReport,
  loss: RecoveryReport | null,
): Record<string, unknown> {
  const { identity } = report;
  return {
    dataDir,
    whole: isWhole(report),
    readFromDevice: report.isFromDevice,
    clusterId: identity === null ? null : hexOf(identity.clusterId),
    replicaId: identity === null ? null : hexOf(identity.replicaId),
    files: report.files,
    bytes: report.bytes,
    segments: report.segments,
    entries: report.entries,
    firstSlot: report.firstSlot,
    lastSlot: report.lastSlot,
    entriesMissing: report.isCorrupt,
    snapshots: report.snapshots.map(({ slot, zxid, hash, file, bytes }) => ({
      slot,
      zxid: zxidText(zxid),
      hash: hexOf(hash),
      file,
      bytes,
    })),
    problems: report.problems,
    lossFiles: loss?.lossFiles ?? [],
  };
}

function printReport(
  dataDir: string,
  report: DeviceCheckReport,
  loss: RecoveryReport | null,
  terminal: Terminal,
): void {
  const colours = terminal.outColours;
  terminal.out(`${dataDir}: ${verdictOf(report, loss !== null, colours)}\n`);
  terminal.out(columns(summary(report).map(([name, text]) => [`  ${name}`, text])));
  if (!report.isFromDevice) terminal.out(`  ${NOT_FROM_DEVICE}\n`);
  for (const problem of report.problems) terminal.out(problemLine(problem, colours));
  for (const file of loss?.lossFiles ?? []) {
    terminal.out(`  ${paint(colours, 'yellow', 'truncated')}, removed bytes saved in ${file}\n`);
  }
  if (loss !== null && isWhole(report)) terminal.out(AFTER_LOSS);
}

function verdictOf(report: CheckReport, isLossAccepted: boolean, colours: boolean): string {
  if (!isWhole(report)) return paint(colours, 'red', 'corrupt');
  if (!isLossAccepted) return paint(colours, 'green', 'intact');
  const slot = Math.max(report.lastSlot, report.snapshots.at(-1)?.slot ?? 0);
  return `${paint(colours, 'yellow', 'loss accepted')}; the data up to slot ${slot} is kept`;
}

function summary(report: CheckReport): [string, string][] {
  const newest = report.snapshots.at(-1);
  const snapshots =
    newest === undefined
      ? 'none'
      : `${report.snapshots.length}, the newest at slot ${newest.slot} (zxid ${zxidText(newest.zxid)})`;
  const log =
    report.entries === 0
      ? `${report.segments} segments, no entries`
      : `${report.segments} segments, slots ${report.firstSlot} to ${report.lastSlot}`;
  return [
    ['snapshots', snapshots],
    ['log', log],
    ['on disk', `${report.files} files, ${bytesText(report.bytes)}`],
  ];
}

function problemLine(problem: StorageProblem, colours: boolean): string {
  const label = problem.isFatal
    ? paint(colours, 'red', 'corruption')
    : paint(colours, 'yellow', 'note');
  const at = problem.offset < 0 ? '' : `, byte ${problem.offset}`;
  return `  ${label}: ${problem.file}${at}: ${problem.what}. ${problem.advice}\n`;
}
