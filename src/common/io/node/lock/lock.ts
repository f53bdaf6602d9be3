import { randomInt } from 'node:crypto';
import { lstat, readdir, unlink } from 'node:fs/promises';
import { type DirectoryLock, DiskError } from '../../disk.ts';
import { giveEntryToOwner } from '../files/owner.ts';
import { isOutOfSpace } from '../files/volume-size.ts';
import { processExists } from '../process/process-exists.ts';
import { inspectHost, type LockHost } from './lock-host.ts';
import { isRenewed, LockLease, waitForFencing } from './lock-lease.ts';
import { isListening, listenIn } from './lock-socket.ts';

/** `lock-<pid>-<random number>-<boot>`, with `.<pid scope>` for a lease. */
const CLAIM = /^lock-(\d+)-\d+-([0-9a-f]*)(?:\.([0-9a-f]+))?$/;

interface Claim {
  readonly name: string;
  readonly pid: number;
  readonly boot: string;
  /** Set for a lease only. */
  readonly pidScope: string | undefined;
}

/**
 * Keeps two processes from serving one directory. Node.js has no flock, so each process claims the
 * directory by an entry of its own, and then looks at the others'.
 *
 * Because a claim is made before the others are read, of two processes that start at once at least
 * one sees the other: both may give up, never do both go on. A single lock file that is replaced
 * when stale has no such order: two processes find it stale, A removes it and makes its own, B
 * removes A's and makes its own, and both serve.
 *
 * The claim is a listening Unix socket: the kernel closes it with the process, so SIGKILL, reboot,
 * reused pids and containers with pids of their own are all told apart by one connect(). A lease
 * is added where there are no sockets, or where other hosts, which cannot connect, may look.
 *
 * It fails with ENOSPC only if no running process holds the directory.
 */
export async function lockDirectory(
  directory: string,
  overrides: Partial<LockHost> = {},
): Promise<DirectoryLock> {
  const host = { ...(await inspectHost(directory)), ...overrides };
  const own = new Map<string, DirectoryLock>();
  const release = async (): Promise<void> => {
    // The directory may be inaccessible by now. The next holder removes a claim that stays.
    for (const claim of [...own.values()].reverse()) await claim.release().catch(() => {});
  };
  const othersAmong = (names: string[]): Claim[] =>
    names.filter((name) => !own.has(name)).flatMap(parseClaim);
  try {
    const lease = await makeClaims(directory, host, own).catch(async (error) => {
      if (!isOutOfSpace(error)) throw error;
      await refuseLiveClaims(directory, host, othersAmong(await readdir(directory)));
      throw new DiskError('ENOSPC', directory, `could not lock ${directory}: ${error}`, error);
    });
    const names = await readdir(directory);
    // A process that probed our socket between bind and listen has removed it, and goes on.
    if (![...own.keys()].every((name) => names.includes(name))) throw locked(directory, 'unknown');
    const others = othersAmong(names);
    await removeStale(directory, host, others);
    await lease?.confirm();
    lease?.enforce();
    return { release, lease: lease ?? undefined, wasAbandoned: others.length > 0 };
  } catch (error) {
    await release();
    if (error instanceof DiskError) throw error;
    throw new DiskError('OTHER', directory, `could not lock ${directory}: ${String(error)}`, error);
  }
}

/** The lease comes first and goes last, so that a crash leaves no claim that cannot be judged. */
async function makeClaims(
  directory: string,
  host: LockHost,
  own: Map<string, DirectoryLock>,
): Promise<LockLease | null> {
  const name = `lock-${process.pid}-${randomInt(2 ** 40)}-${host.boot}`;
  const makeLease = async (): Promise<LockLease> => {
    const made = await LockLease.create(`${directory}/${name}.${host.pidScope}`, host.renewMs);
    own.set(`${name}.${host.pidScope}`, made);
    return made;
  };
  const lease = host.mayBeShared ? await makeLease() : null;
  const listening = host.hasSockets ? listenIn(directory, name) : null;
  const socket = await listening?.catch((error) => {
    // A full disk is no sign that the file system lacks sockets.
    if (isOutOfSpace(error)) throw error;
  });
  if (!socket) return lease ?? makeLease();
  own.set(name, socket);
  // The lease stays with root, which may lack the capability to renew another user's file.
  await giveEntryToOwner(`${directory}/${name}`);
  return lease;
}

function parseClaim(name: string): Claim[] {
  const [, pid, boot = '', pidScope] = CLAIM.exec(name) ?? [];
  return pid === undefined ? [] : [{ name, pid: Number(pid), boot, pidScope }];
}

/** Throws, and removes nothing, if one of the claims may belong to a running process. */
async function removeStale(directory: string, host: LockHost, claims: Claim[]): Promise<void> {
  const needsFencing = await refuseLiveClaims(directory, host, claims);
  const leasesLast = claims.toSorted((a, b) => Number(isLease(a)) - Number(isLease(b)));
  for (const { name } of leasesLast) await unlinkIfThere(`${directory}/${name}`);
  if (needsFencing) await waitForFencing(host.renewMs);
}

function isLease({ pidScope }: Claim): boolean {
  return pidScope !== undefined;
}

/** Returns true if a lease has only expired, so that its holder may still exist. */
async function refuseLiveClaims(
  directory: string,
  host: LockHost,
  claims: Claim[],
): Promise<boolean> {
  const leases = claims.filter(isLease);
  const others = claims.filter((claim) => !isLease(claim));
  for (const claim of others) {
    const hasLease = leases.some(({ pid, boot }) => pid === claim.pid && boot === claim.boot);
    await refuseLiveClaim(directory, host, claim, hasLease);
  }
  const unsure = leases.filter((one) => one.pidScope !== host.pidScope || processExists(one.pid));
  const renewed = await Promise.all(
    unsure.map(({ name }) => isRenewed(`${directory}/${name}`, host.renewMs)),
  );
  const holder = unsure[renewed.indexOf(true)];
  if (holder !== undefined) {
    const where = holder.pidScope === host.pidScope ? '' : ' of another host or container';
    throw locked(directory, `${holder.pid}${where}`);
  }
  return unsure.length > 0;
}

async function refuseLiveClaim(
  directory: string,
  host: LockHost,
  { name, pid, boot }: Claim,
  hasLease: boolean,
): Promise<void> {
  const stats = await lstat(`${directory}/${name}`).catch(() => null);
  if (stats === null) return;
  // Stored by 0.10.0: without sockets, it added a plain file to its lease. Only the lease counts.
  if (stats.isSocket() && (await isListening(directory, name))) throw locked(directory, `${pid}`);
  if (hasLease || !host.mayBeShared || boot === host.boot) return;
  // It may be from the host that exports the file system, which takes no lease.
  const message = `${directory} may be in use by process ${pid} of another host. If that process has stopped, remove ${directory}/${name}.`;
  throw new DiskError('ELOCKED', directory, message);
}

function locked(directory: string, holder: string): DiskError {
  const message = `${directory} is locked by process ${holder}. Stop it, or give this server a data directory of its own.`;
  return new DiskError('ELOCKED', directory, message);
}

/** Every start after a crash comes here, and the first use of `rm` loads a module of Node.js. */
async function unlinkIfThere(path: string): Promise<void> {
  await unlink(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
}
