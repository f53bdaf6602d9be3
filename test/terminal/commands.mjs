import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { projectRoot } from '../lib/servers.mjs';

export const binary = join(projectRoot, 'dist/quoll.cjs');

export function execute(program, args, input = '', env = {}) {
  const options = {
    encoding: 'buffer',
    timeout: 120_000,
    env: { ...process.env, TZ: 'UTC', LC_ALL: 'C.UTF-8', ...env },
  };
  return new Promise((done) => {
    const child = execFile(program, args, options, (error, bytes, err) => {
      done({ code: error ? error.code : 0, bytes, out: String(bytes), err: String(err) });
    });
    child.stdin.on('error', () => {}).end(input);
  });
}

export function quoll(address, line, input) {
  return execute(process.execPath, [binary, ...line.split(' ')], input, { QUOLL_SERVER: address });
}
