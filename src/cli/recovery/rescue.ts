import { printable } from '../../base/printable.ts';
import { loadPeerNotes } from '../../cluster/admission/peer-notes.ts';
import type { Position } from '../../cluster/lineage/position.ts';
import { rescue } from '../../datadir/rescue.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import { offlineIo } from '../data-files/offline.ts';
import { ExitCode, InvocationError } from '../exit-code.ts';
import { printJson, type Terminal } from '../terminal.ts';

export interface RescueArguments {
  readonly into: string;
  readonly dataLogDir?: string;
  readonly json?: boolean;
}

/** An array, so that a script can rank positions by comparing them, as jq's `max_by` does. */
export function positionFields({ configurationId, ballot, slot }: Position): number[] {
  return [configurationId, ballot.round, ballot.replica, slot];
}

/** Turns one member's data into a standalone server's. The exit code is 0, or it throws. */
export async function runRescue(
  dataDir: string,
  { into, dataLogDir, json }: RescueArguments,
  terminal: Terminal,
): Promise<number> {
  // An unset shell variable would put the data in the root directory.
  if (into === '') throw new InvocationError('--into needs a directory');
  const io = offlineIo();
  const { configurationId, ballot, slot, isDamaged, znodes, zxid, timeMs } = await rescue({
    ...io,
    from: dataLogDir === undefined ? { dataDir } : { dataDir, dataLogDir },
    into,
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
      isLogCorrupt: isDamaged,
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
  if (isDamaged) {
    terminal.out(
      'The source log is corrupt: acknowledged writes may be missing. Prefer another server or a backup at the same position or higher.\n',
    );
  }
  terminal.out(
    'Start a server on the new directory with only its own server line and standaloneEnabled=false.\n' +
      'Then add the other servers. Old members that have no later writes set their data aside and join.\n',
  );
  return ExitCode.ok;
}
