import { constants, copyFileSync, existsSync } from 'node:fs';
import { rescue } from '../datadir/rescue.ts';
import { NodeChecksums } from '../io/node/checksums.ts';
import { NodeClock } from '../io/node/clock.ts';
import { NodeDisk } from '../io/node/disk.ts';
import { NodeSecrets } from '../io/node/secrets.ts';
import { ExitCode } from './exit-code.ts';
import type { Terminal } from './terminal.ts';

export interface RescueArguments {
  readonly into: string;
  readonly dataLogDir?: string;
}

/** Makes the data of one member those of a server alone; the exit code is 0, or it throws. */
export async function runRescue(
  dataDir: string,
  { into, dataLogDir }: RescueArguments,
  terminal: Terminal,
): Promise<number> {
  const { configurationId, ballot, slot, isDamaged, znodes } = await rescue({
    disk: new NodeDisk(),
    checksums: new NodeChecksums(),
    clock: new NodeClock(),
    secrets: new NodeSecrets(),
    from: dataLogDir === undefined ? { dataDir } : { dataDir, dataLogDir },
    into,
  });
  bringMyid(dataDir, into);
  const standing = `configuration ${configurationId}, ballot ${ballot.round}.${ballot.replica}`;
  terminal.out(`${into}: ${znodes} znodes, all that ${dataDir} has\n`);
  terminal.out(`It stands at ${standing}, slot ${slot}: of several, go on with the highest\n`);
  if (isDamaged) {
    terminal.out(
      'Its log was damaged: writes that it had acknowledged may be missing. Prefer another server or ' +
        'a backup that stands as high\n',
    );
  }
  terminal.out(
    'Start a server on it with its own server line only and standaloneEnabled=false, then add the\n' +
      'others, blank, by reconfig. Never start the old members again.\n',
  );
  return ExitCode.ok;
}

/** Its own server line is the only one that is left: it goes on under the same number. */
function bringMyid(dataDir: string, into: string): void {
  const [from, to] = [`${dataDir}/myid`, `${into}/myid`];
  if (existsSync(from) && !existsSync(to)) copyFileSync(from, to, constants.COPYFILE_EXCL);
}
