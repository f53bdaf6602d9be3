import { printable } from '../../common/base/printable.ts';
import { archiveRefusal, compareArchive, failedComparison } from '../../server/archive/compare.ts';
import { loadPeerNotes } from '../../server/cluster/admission/peer-notes.ts';
import type { ReplicaPosition, SurvivingLog } from '../../server/cluster/lineage/position.ts';
import { rescue } from '../../server/datadir/rescue.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { type NamedArchive, withArchive } from '../backup/archive-source.ts';
import { offlineIo } from '../data-files/offline.ts';
import { CommandError, ExitCode, InvocationError } from '../exit-code.ts';
import { withProgress } from '../progress.ts';
import { printJson, type Terminal } from '../terminal.ts';
import { archiveText, restoreCommand } from './archive-advice.ts';

export interface RescueArguments {
  readonly into: string;
  readonly dataLogDir?: string;
  readonly json?: boolean;
  readonly acceptLoss?: boolean | undefined;
  /** From `--config`. */
  readonly archive?: NamedArchive;
}

/** An array, so that a script can rank positions by comparing them, as jq's `max_by` does. */
export function positionFields({ configurationId, ballot, slot }: ReplicaPosition): number[] {
  return [configurationId, ballot.round, ballot.replica, slot];
}

/** Turns one member's data into a standalone server's. The exit code is 0, or it throws. */
export async function runRescue(
  dataDir: string,
  args: RescueArguments,
  terminal: Terminal,
): Promise<number> {
  const { into, dataLogDir, json, archive } = args;
  // An unset shell variable would put the data in the root directory.
  if (into === '') throw new InvocationError('--into needs a directory');
  const io = offlineIo();
  const { configurationId, ballot, slot, isCorrupt, znodes, zxid, timeMs } = await rescue({
    ...io,
    from: dataLogDir === undefined ? { dataDir } : { dataDir, dataLogDir },
    into,
    acceptLoss: args.acceptLoss,
    verify: archive && ((log) => checkArchive(archive, log, args, terminal)),
  });
  const addresses = (await loadPeerNotes(io, dataDir))?.used.current ?? [];
  const time = timeMs === 0 ? null : new Date(timeMs).toISOString();
  if (json) {
    const position = positionFields({ configurationId, ballot, slot });
    printJson(terminal, {
      into,
      position,
      znodes,
      zxid: zxidText(zxid),
      time,
      addresses,
      isLogCorrupt: isCorrupt,
    });
    return ExitCode.ok;
  }
  terminal.out(`${into}: ${znodes} znodes recovered from ${dataDir}\n`);
  terminal.out(
    `Position: configuration ${configurationId}, ballot ${ballot.round}.${ballot.replica}, slot ${slot}. Of survivors whose logs do not conflict, use the highest.\n`,
  );
  terminal.out(`The data ends at zxid ${zxidText(zxid)}${time === null ? '' : ` (${time})`}.\n`);
  if (addresses.length > 0) terminal.out(`Last used with ${printable(addresses.join(', '))}.\n`);
  terminal.out(
    'The position of a clone or of a rolled-back server cannot be compared. Only "quoll recover" on a running server checks the logs for conflicts.\n',
  );
  if (archive === undefined) {
    terminal.out(
      'No archive was compared. If the ensemble has one, and "quoll archive list URL" shows a later zxid, restore that instead.\n',
    );
  }
  if (isCorrupt) {
    terminal.out(
      'The source log is corrupt: acknowledged writes may be missing. Prefer another server or a backup at the same position or higher.\n',
    );
  }
  terminal.out(
    'The new directory holds the data of a standalone server. To grow it into an ensemble,\n' +
      'move the data of the other servers away, keep their myid, and start all servers with the same server lines.\n',
  );
  return ExitCode.ok;
}

/** Throws if the archive has or may have later writes, unless their loss is accepted. */
async function checkArchive(
  archive: NamedArchive,
  log: SurvivingLog,
  { into, json, acceptLoss }: RescueArguments,
  terminal: Terminal,
): Promise<void> {
  const comparison = await withProgress((onProgress) =>
    withArchive(archive.url, archive, { onProgress, terminal }, (read) =>
      compareArchive(read, log),
    ),
  ).catch(failedComparison);
  const print = json ? terminal.err : terminal.out;
  print(archiveText(comparison, archive));
  const refusal = archiveRefusal(comparison);
  if (refusal === null || acceptLoss) return;
  if (comparison.state === 'ahead') {
    const command = restoreCommand(comparison, archive, ['--into', into]);
    print(`To restore the archive instead, run "${command}".\n`);
  }
  throw new CommandError(`not recovered: ${refusal}`);
}
