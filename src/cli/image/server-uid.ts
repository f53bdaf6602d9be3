/** Chooses the uid under which the drop-in image runs its server. */
import { posix } from 'node:path';
import { Refusal, type RootContainer } from './container.ts';

/** The uid of the official ZooKeeper image. */
export const DEFAULT_UID = 1000;

/** A new volume may have these, because root writes them before it runs a script. */
const GENERATED_NAMES = ['zoo.cfg', 'zoo_jaas.conf', 'myid'];

/** A directory that keeps the server out, and whose owner must stay. */
interface Obstacle {
  readonly path: string;
  readonly owner: number;
}

/**
 * The default uid if it can use all the directories, and otherwise their owner. Never root.
 * If the directories are a guess, a conflict between them is no reason to refuse.
 */
export function chooseUid(
  container: RootContainer,
  directories: readonly string[],
  isGuess: boolean,
): number {
  const obstacleFor = (uid: number): Obstacle | undefined =>
    directories.flatMap((directory) => obstaclesIn(container, directory, uid))[0];
  const first = obstacleFor(DEFAULT_UID);
  if (first === undefined) return DEFAULT_UID;
  const second = obstacleFor(first.owner);
  if (second === undefined) return first.owner;
  if (isGuess) return DEFAULT_UID;
  throw new Refusal(
    `${first.path} needs the uid ${first.owner}, but ${second.path} needs the uid ${second.owner}; give both directories to one user`,
  );
}

/** Whether the image has created the directory, or Docker has copied it into a new volume. */
export function isImagesOwn(container: RootContainer, path: string): boolean {
  if (!hasImagesOwner(container, path)) return false;
  if (!container.isMounted(path)) return true;
  return container.namesIn(path).every((name) => isGenerated(container, `${path}/${name}`));
}

/** Whether root has written the file, and has given it to the default uid. */
export function isGenerated(container: RootContainer, path: string): boolean {
  return (
    GENERATED_NAMES.includes(posix.basename(path)) &&
    hasImagesOwner(container, path) &&
    !container.isMountPoint(path) &&
    !container.isOnReadOnlyMount(path)
  );
}

function hasImagesOwner(container: RootContainer, path: string): boolean {
  const status = container.stat(path);
  const isOwner = status?.uid === DEFAULT_UID && status.gid === 0;
  return isOwner && container.pathWithoutLinks(path) !== null;
}

function obstaclesIn(container: RootContainer, directory: string, uid: number): Obstacle[] {
  const check = (access: 'write' | 'enter', path: string): Obstacle[] => {
    const owner = container.stat(path)?.uid ?? 0;
    // The server gets root's directories, missing ones and the image's own.
    if (owner === uid || owner === 0 || isImagesOwn(container, path)) return [];
    // The server could point a link at any user's directory, to become that user.
    if (container.ownerOfLink(path) !== null) return [];
    return container.allows(uid, access, path) === false ? [{ path, owner }] : [];
  };
  // Once a server has its own subdirectory, it writes only there.
  const own = `${directory}/quoll`;
  const hasOwn = (container.stat(own)?.uid ?? 0) !== 0;
  return [
    ...withParents(directory).flatMap((path) => check('enter', path)),
    ...check('write', hasOwn ? own : directory),
  ];
}

/** From the top down. */
function withParents(path: string): string[] {
  return path === '/' ? [] : [...withParents(posix.dirname(path)), path];
}
