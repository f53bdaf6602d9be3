// Memory limits for server processes: a cgroup where this process may create one, or an emulation.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';

const MIB = 2 ** 20;
let created = 0;

/** A figure of `/proc/PID/status`, such as VmRSS or its peak VmHWM. */
export function statusMib(pid, name) {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Math.round(new RegExp(`${name}:\\s*(\\d+)`).exec(status)[1] / 1024);
}

/**
 * The server and V8 see this limit, but nothing enforces it, so compare it with the peak RSS.
 * `wrapper` is for `startServer`.
 */
export function emulatedLimit(mib) {
  const preload = `data:text/javascript,process.constrainedMemory=()=>${mib * MIB}`;
  const options = `--max-old-space-size=${mib / 2} --import=${preload}`;
  const wrapper = ['sh', '-c', 'NODE_OPTIONS="$NODE_OPTIONS $0" exec "$@"', options];
  return { wrapper, remove() {} };
}

/**
 * The kernel kills a server that exceeds this limit. It needs root and cgroup v1: on cgroup v2, a
 * group that has processes cannot delegate controllers. Call `remove` after the server has ended.
 */
export function cgroupLimit(mib) {
  const own = /^\d+:memory:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  if (own === undefined) throw new Error('this machine has no memory controller of cgroup v1');
  const directory = `/sys/fs/cgroup/memory${own}/quoll-test-${process.pid}-${created++}`;
  mkdirSync(directory);
  // The second file exists if the kernel counts swap, which would hide an excess.
  for (const name of ['memory.limit_in_bytes', 'memory.memsw.limit_in_bytes']) {
    if (existsSync(`${directory}/${name}`)) writeFileSync(`${directory}/${name}`, `${mib * MIB}`);
  }
  const wrapper = ['sh', '-c', 'echo $$ >"$0" && exec "$@"', `${directory}/cgroup.procs`];
  return { wrapper, remove: () => rmdirSync(directory) };
}
