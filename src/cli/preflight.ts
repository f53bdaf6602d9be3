import { accessSync, constants, existsSync } from 'node:fs';
import type { LoadedConfig } from '../config/load.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { unusable } from '../datadir/unusable.ts';
import type { ZooKeeperStatus } from '../datadir/zookeeper/reader.ts';
import { checkCredentials } from '../entry/server.ts';
import type { Disk } from '../io/disk.ts';
import { NodeDisk } from '../io/node/disk.ts';
import { nodeGunzip } from '../io/node/gunzip.ts';
import { NodeSecrets } from '../io/node/secrets.ts';
import { inspect, openReader, twoHistoriesError } from '../runtime/seed/preflight.ts';
import { pathsOf } from '../storage/files.ts';
import { isFormatted } from '../storage/superblock.ts';
import { refuseUnfinished } from '../storage/unfinished.ts';
import { findZooKeeperFile, readFence } from '../storage/zookeeper-fence.ts';
import { ExitCode, explain } from './exit-code.ts';
import { withProgress } from './progress.ts';
import {
  bytesText,
  columns,
  printFailure,
  printProblems,
  printWarning,
  type Terminal,
} from './terminal.ts';

/** Reports what would fail or change in a take-over. A failed check does not hide the others. */
export async function runPreflight(
  { config, problems, settings }: LoadedConfig,
  terminal: Terminal,
): Promise<number> {
  printProblems(terminal, problems);
  if (config === null) return ExitCode.invocation;
  if (settings.boolean('localSessionsEnabled')) {
    printWarning(terminal, "local sessions are not in ZooKeeper's files, so they will expire");
  }
  const disk = new NodeDisk();
  const checks = [
    () => checkCredentials(config),
    () => checkDirectories(config, disk),
    () => checkData(config, disk, terminal),
  ];
  let code: number = ExitCode.ok;
  for (const check of checks) {
    try {
      await check();
    } catch (error) {
      const failure = explain(error);
      printFailure(terminal, failure.message);
      code ||= failure.code;
    }
  }
  terminal.out(
    `This server is ${code === ExitCode.ok ? 'ready' : 'not ready'} for the take-over.\n`,
  );
  return code;
}

async function checkDirectories({ dataDir, dataLogDir }: ServerConfig, disk: Disk): Promise<void> {
  if ((await readFence(disk, dataLogDir)) === 'complete') {
    throw unusable(
      dataDir,
      'the take-over is already complete',
      'Start the server with "quoll serve"',
    );
  }
  await refuseUnfinished(disk, dataDir);
  if (await isFormatted(disk, pathsOf(dataDir).own)) throw twoHistoriesError(dataDir);
  for (const directory of [dataDir, dataLogDir, `${dataLogDir}/version-2`].filter(existsSync)) {
    try {
      accessSync(directory, constants.W_OK);
    } catch {
      throw unusable(directory, 'the directory is not writable', "Run Quoll as ZooKeeper's user");
    }
  }
}

async function checkData(config: ServerConfig, disk: Disk, terminal: Terminal): Promise<void> {
  const { dataDir, dataLogDir } = config;
  if ((await findZooKeeperFile(disk, dataDir, dataLogDir)) === null) {
    throw unusable(
      dataDir,
      'directory contains no ZooKeeper data',
      'Check dataDir; a relative path depends on the working directory',
    );
  }
  const io = { disk, secrets: new NodeSecrets(), gunzip: nodeGunzip };
  const startedMs = performance.now();
  const status = await withProgress((onProgress) => openReader(config, io, onProgress).status());
  const loadMs = Math.round(performance.now() - startedMs);
  terminal.out(describe(status, loadMs));
  for (const warning of status.warnings) printWarning(terminal, warning);
  if (status.shortestSessionTimeoutMs !== null && loadMs > status.shortestSessionTimeoutMs / 4) {
    printWarning(
      terminal,
      'loading takes more than a quarter of the shortest session timeout. Use --preload',
    );
  }
  const findings = await inspect(config, disk, status);
  for (const { severity, what, advice } of findings)
    if (severity === 'warning') printWarning(terminal, `${what}. ${advice}`);
  const fatal = findings.find(({ severity }) => severity === 'error');
  if (fatal !== undefined) throw unusable(dataDir, fatal.what, fatal.advice);
}

function describe(status: ZooKeeperStatus, loadMs: number): string {
  const {
    zxid,
    znodes,
    bytesUsed,
    sessions,
    verifiedZxid,
    shortestSessionTimeoutMs: timeoutMs,
  } = status;
  return columns([
    ['Last zxid', `0x${zxid.toString(16)}`],
    ['Znodes', `${znodes} (${bytesText(bytesUsed)} in memory)`],
    ['Sessions', timeoutMs === null ? '0' : `${sessions} (shortest timeout ${timeoutMs} ms)`],
    [
      'Digest',
      verifiedZxid === null ? 'none in the files' : `verified at 0x${verifiedZxid.toString(16)}`,
    ],
    ['Load time', `${loadMs} ms`],
  ]);
}
