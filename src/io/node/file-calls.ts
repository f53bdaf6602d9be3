import {
  access,
  chmod,
  close,
  fchown,
  fdatasync,
  fstat,
  fsync,
  mkdir,
  open,
  read,
  readdir,
  rename,
  stat,
  statfs,
  unlink,
  utimes,
  write,
  writev,
} from 'node:fs';

export type FileCalls = Pick<
  typeof import('node:fs'),
  | 'access'
  | 'chmod'
  | 'close'
  | 'fchown'
  | 'fdatasync'
  | 'fstat'
  | 'fsync'
  | 'mkdir'
  | 'open'
  | 'read'
  | 'readdir'
  | 'rename'
  | 'stat'
  | 'statfs'
  | 'unlink'
  | 'utimes'
  | 'write'
  | 'writev'
>;

/**
 * The `node:fs` calls that a running server depends on. They use libuv's thread pool unless this
 * thread has called `useFileThreads`. Treat results as plain data: a `Stats` may lack its methods.
 */
export const fs: FileCalls = {
  access,
  chmod,
  close,
  fchown,
  fdatasync,
  fstat,
  fsync,
  mkdir,
  open,
  read,
  readdir,
  rename,
  stat,
  statfs,
  unlink,
  utimes,
  write,
  writev,
};
