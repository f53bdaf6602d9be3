/** The advice for `data-directory-lost`. Each step comes before any that would make it too late. */

import { commandText } from '../../common/base/command-text.ts';

export const STOP_NOTHING =
  'Do not stop or restart any server: its memory may hold the only copy of the data.';
/**
 * For a file in /var/tmp, which may not outlast the container's process. `docker cp` would keep its
 * private mode under another owner, so the container's user could not restore that copy.
 */
export const COPY_OUT: string =
  'First copy the saved file out of the container, with "docker exec CONTAINER cat SAVED > COPY", and create the deleted directory on the host again, with its former owner. ' +
  'Run a later restore in a new container that has the same volumes and user, and can read the copy.';
/** The same if dataDir cannot be reached. */
export const COPY_AWAY =
  "First copy the saved file out of its temporary directory. Before the next start, let the server's user enter all parents of dataDir, and remount a stale volume.";
const MOUNT = 'If the directory is only unmounted or moved, put it back, and the server resumes.';
const REPLACE =
  'If a quorum still serves, stop this server, move the directory quoll out of its dataDir and dataLogDir, write its id to the file myid in dataDir, and start it.';

/** Until the server has saved its data. `step` lets it do that. */
export function adviceToSave(step: string): string {
  return `${STOP_NOTHING} ${MOUNT} Otherwise ${step}. Do that on each affected voter, then run "quoll status" until each names a saved file and its zxid.`;
}

/** Afterwards. `serverId` is null on a standalone server. */
export function adviceToRestore(dataDir: string, serverId: number | null): string {
  const restore = `move the directory quoll out of dataDir and dataLogDir, run "${commandText`quoll restore FILE --into ${dataDir}`}"`;
  if (serverId === null)
    return `${MOUNT} Otherwise copy the saved file out of dataDir. Only then stop the server, ${restore} with the copy as FILE, and start it.`;
  return (
    `${MOUNT} ${REPLACE} If none serves, stop nothing until each affected voter names a saved file, and copy those files out of dataDir. ` +
    `FILE is the copy with the highest zxid, or the data of an unaffected voter if "quoll restore DIR --dry-run" shows a higher one. ` +
    `Then stop all servers. On each voter, ${restore}, and write its id again (here: "${commandText`echo ${serverId} > ${dataDir}/myid`}"). Then start all servers.`
  );
}

/** For a command that misses a file in dataDir, and so cannot ask the server. */
export function adviceIfDeleted(statusCommand: string): string {
  return `If the data directory has vanished while the server runs, do not stop any server. Mount the volume if it is only unmounted. Otherwise "${statusCommand}" prints the command that saves the data`;
}
