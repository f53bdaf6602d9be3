import { isDirectory, isFile } from './container.ts';
import { type Draft, IMAGE_DIRECTORIES } from './draft.ts';

/** Where another image keeps its data. */
export interface Layout {
  readonly parent: string;
  readonly data: string;
  readonly dataLog: string;
}

/**
 * Chooses another image's directories if they are in use. Quoll's image has them too, but empty,
 * so files decide first, and mounts second.
 */
export function useOtherVolumes(draft: Draft, layout: Layout): void {
  const { container, directories } = draft;
  if (!isDirectory(container, layout.parent) || usesOwnDataDirectory(draft, layout)) return;
  const isInUse = (path: string): boolean => container.hasFiles(path) || container.isMounted(path);
  if (!isInUse(layout.data) && !isInUse(layout.dataLog)) return;
  directories.data = layout.data;

  const own = IMAGE_DIRECTORIES.dataLog;
  if (directories.dataLog !== own || isDirectory(container, `${own}/version-2`)) return;
  directories.dataLog = hasSeparateLog(draft, layout) ? layout.dataLog : layout.data;
}

function usesOwnDataDirectory({ container, directories }: Draft, layout: Layout): boolean {
  const own = IMAGE_DIRECTORIES.data;
  if (directories.data !== own || isFile(container, `${own}/myid`)) return true;
  // A dynamic observer has no myid.
  return isDirectory(container, `${own}/quoll`) && !isDirectory(container, `${layout.data}/quoll`);
}

/** A log directory that would be lost with the container is not used, unless it has a log. */
function hasSeparateLog({ container }: Draft, { parent, data, dataLog }: Layout): boolean {
  if (isDirectory(container, dataLog)) {
    const hasLog = ['quoll', 'version-2'].some((name) => container.hasFiles(`${dataLog}/${name}`));
    return hasLog || container.isMounted(dataLog);
  }
  const canBeCreated = container.isWritable(parent) && container.isMounted(dataLog);
  return canBeCreated && !container.hasFiles(`${data}/quoll/log`);
}
