// Preloaded into a command. QUOLL_SWEEP_STOP says at which write to which directory it stops, and
// how. Each write is reported as one byte on descriptor 3.
const fs = require('node:fs');
const { resolve } = require('node:path');

const { directory, at, how } = JSON.parse(process.env.QUOLL_SWEEP_STOP);
const { writeSync, readlinkSync } = fs;
const WRITES = [
  ...['open', 'write', 'writev', 'writeFile', 'appendFile', 'copyFile', 'ftruncate', 'truncate'],
  ...['fsync', 'fdatasync', 'sync', 'datasync', 'rename', 'link', 'unlink', 'rm', 'rmdir'],
  ...['mkdir', 'mkdtemp', 'chmod', 'fchmod', 'chown', 'fchown'],
];
let writes = 0;
// The servers that a command starts are not stopped.
process.execArgv = [];

function pathOf(target) {
  const fd = target?.fd ?? target;
  const path = typeof fd === 'number' ? `/proc/self/fd/${fd}` : resolve(String(target));
  return path.replace(/^\/proc\/self\/fd\/\d+/, (opened) => readlinkSync(opened));
}

function creates(flags) {
  return typeof flags === 'string' ? /[wa]/.test(flags) : (flags & fs.constants.O_CREAT) !== 0;
}

/** Returns the error with which the call must fail, if any. */
function before(name, target, flags) {
  // A row can repeat the directory's path below another file system.
  if ((name === 'open' && !creates(flags)) || !pathOf(target).includes(directory)) return null;
  writeSync(3, '.');
  if (++writes !== at) return null;
  if (how !== 'failure')
    return void process.kill(process.pid, how === 'kill' ? 'SIGKILL' : 'SIGINT');
  const error = new Error(`EIO: i/o error, ${name}`);
  return Object.assign(error, { code: 'EIO', errno: -5, syscall: name, path: pathOf(target) });
}

function intercept(owner, suffix, fail) {
  for (const name of WRITES) {
    const original = owner[name + suffix];
    if (original === undefined) continue;
    owner[name + suffix] = function (...args) {
      const error = before(name, this?.fd ?? args[0], args[1]);
      return error ? fail(error, args.at(-1)) : original.apply(this, args);
    };
  }
}

const reject = (error) => Promise.reject(error);
// Only an open file reveals the class of file handles.
const { open } = fs.promises;
let handles = null;
fs.promises.open = async (...args) => {
  const handle = await open(...args);
  if (handles === null) {
    handles = Object.getPrototypeOf(handle);
    intercept(handles, '', reject);
  }
  return handle;
};
intercept(fs.promises, '', reject);
intercept(fs, '', (error, callback) => process.nextTick(callback, error));
intercept(fs, 'Sync', (error) => {
  throw error;
});
require('node:module').syncBuiltinESMExports();
