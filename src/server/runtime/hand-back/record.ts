/**
 * A participant's durable state. It is the content of `quoll/exported`, so that removing
 * that file, or replacing it by `quoll export` or `install-export`, also ends the server's part in
 * the run. Version 0.11.0 sees only that the file exists, and refuses to start.
 */
import { utf8Decode } from '../../../common/base/utf8.ts';
import type { Disk } from '../../../common/io/disk.ts';
import type { Peer } from '../../../common/io/network.ts';
import { EXPORTED_NAME, isExported } from '../../datadir/export-fence.ts';
import { writeMarker } from '../../storage/directory/marker.ts';
import { listIfThere, pathsOf, readStart } from '../../storage/files.ts';
import { isReport, isRun, type Run } from './messages.ts';
import type { Report } from './protocol.ts';

const NOTICE =
  'This server takes part in "quoll hand-back". Do not remove this file: run that command with --finish or --cancel.\n';
const ABANDONED = 'hand-back-abandoned.';
const RECORD_BYTES_MAX = 262_144;

export interface RunRecord {
  readonly run: Run;
  /** The cluster id and this replica's id, in hexadecimal. */
  readonly ensemble: string;
  readonly identity: string;
  /** The other participants, at the addresses that this server knew when it stopped. */
  readonly peers: readonly { readonly serverId: number; readonly addresses: readonly Peer[] }[];
  /** How long another participant may be silent. */
  readonly patienceMs: number;
  readonly own: Report;
}

export function writeRunRecord(disk: Disk, dataDir: string, record: RunRecord): Promise<void> {
  const text = `${NOTICE}${JSON.stringify(record)}\n`;
  return writeMarker(disk, pathsOf(dataDir).own, EXPORTED_NAME, text);
}

/** Null if the file is missing or has any other content. */
export async function readRunRecord(disk: Disk, dataDir: string): Promise<RunRecord | null> {
  if (!(await isExported(disk, dataDir))) return null;
  const bytes = await readStart(disk, `${pathsOf(dataDir).own}/${EXPORTED_NAME}`, RECORD_BYTES_MAX);
  try {
    const record = JSON.parse(utf8Decode(bytes, 0, bytes.length).split('\n')[1] ?? '');
    return isRun(record.run) && isReport(record.own) ? record : null;
  } catch {
    return null;
  }
}

/** One rename records the abandonment and lets the server start. It needs no free space. */
export async function recordAbandonment(disk: Disk, dataDir: string, runId: string): Promise<void> {
  const { own } = pathsOf(dataDir);
  if (await isExported(disk, dataDir))
    await disk.rename(`${own}/${EXPORTED_NAME}`, `${own}/${ABANDONED}${runId}`);
  await disk.syncDirectory(own);
}

/** The ids of the runs. A committed participant may return and ask at any later time. */
export async function readAbandonments(disk: Disk, dataDir: string): Promise<string[]> {
  const names = await listIfThere(disk, pathsOf(dataDir).own);
  return names.flatMap((name) => (name.startsWith(ABANDONED) ? name.slice(ABANDONED.length) : []));
}
