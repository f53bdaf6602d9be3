import { readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { ContainerMounts, Mount } from '../../mounts.ts';

/** The random name of an anonymous volume: first in Docker and Podman, then in containerd. */
const ANONYMOUS_VOLUME = /\/[0-9a-f]{64}\/_data$|\/volumes\/[0-9a-f]{64}$/;
const ROOT: Mount = { point: '/', isTemporary: true };

/** Undefined outside Quoll's image, where the root file system may be persistent. */
export function containerMounts(): ContainerMounts | undefined {
  if (!process.env.QUOLL_IMAGE) return undefined;
  try {
    return parseMounts(readFileSync('/proc/self/mountinfo', 'utf8'), followLinks);
  } catch {
    // A sandbox may hide /proc.
    return undefined;
  }
}

/** Parses the format of proc_pid_mountinfo(5). */
export function parseMounts(text: string, realPathOf: (path: string) => string): ContainerMounts {
  // A later mount hides an earlier one at the same point.
  const byPoint = new Map<string, Mount>();
  for (const line of text.split('\n')) {
    const [, , , source = '', escaped = '/'] = line.split(' ');
    const point = escaped.replace(/\\([0-7]{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    // A bind mount of a directory on the host's tmpfs outlives the container.
    const isOwnTmpfs = source === '/' && line.includes(' - tmpfs ');
    const isTemporary = isOwnTmpfs || ANONYMOUS_VOLUME.test(source);
    if (point !== '/') byPoint.set(point, { point, isTemporary });
  }
  const all = [...byPoint.values()].sort((a, b) => a.point.length - b.point.length);
  const holding = (path: string): Mount => {
    const real = `${realPathOf(path)}/`;
    return all.findLast(({ point }) => real.startsWith(`${point}/`)) ?? ROOT;
  };
  return { all, holding };
}

/** Resolves the links in the part of the path that exists. */
function followLinks(path: string): string {
  const absolute = resolve(path);
  try {
    return realpathSync(absolute);
  } catch {
    const parent = dirname(absolute);
    return parent === absolute ? absolute : join(followLinks(parent), basename(absolute));
  }
}
