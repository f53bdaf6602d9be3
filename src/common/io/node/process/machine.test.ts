import { expect, it } from 'vitest';
import { cgroupMemoryBytes } from './machine.ts';

const V1 = '5:cpu,cpuacct:/other\n4:memory:/pod/server\n0::/\n';
const V2 = '0::/pod/server\n';
const V1_UNLIMITED = '9223372036854771712';

it.each([
  ['its own', V2, { 'pod/server/memory.max': '500', 'pod/memory.max': '900' }, 500],
  ["its parent's", V2, { 'pod/server/memory.max': 'max', 'pod/memory.max': '900' }, 900],
  ['a lower one above', V2, { 'pod/server/memory.max': '500', 'memory.max': '300' }, 300],
  ['one that throttles', V2, { 'pod/memory.max': '900', 'pod/memory.high': '700' }, 700],
  ["not a sibling's", V2, { 'pod/other/memory.max': '100' }, Infinity],
  ['not that of another namespace', '0::/../other\n', { 'memory.max': '100' }, Infinity],
  [
    "its parent's in version 1",
    V1,
    {
      'memory/pod/server/memory.limit_in_bytes': V1_UNLIMITED,
      'memory/pod/memory.limit_in_bytes': '900',
    },
    900,
  ],
  ["a container's, mounted as the root", V1, { 'memory/memory.limit_in_bytes': '400' }, 400],
  ['none without cgroups', '', {}, Infinity],
])('the limit of a process is %s', (_, groups, files, expected) => {
  const read = (path) =>
    path === '/proc/self/cgroup' ? groups : `${files[path.replace('/sys/fs/cgroup/', '')] ?? ''}\n`;
  expect(cgroupMemoryBytes(read)).toBe(expected);
});
