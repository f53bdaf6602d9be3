// Preloaded into a command. It remembers what each file and directory below QUOLL_SWEEP_DIRECTORY
// held when its last completed fsync began, which is all that a power failure must keep. Whenever
// the command prints, sends a request or exits, it compares that with what they hold now, so it
// notices a change whichever call has made it. The result goes to descriptor 3 as JSON.
const fs = require('node:fs');
const { Socket } = require('node:net');
const { join, relative } = require('node:path');
const { crc32 } = require('node:zlib');

const root = fs.realpathSync(process.env.QUOLL_SWEEP_DIRECTORY);
/** Unfinished files, locks, and the data of the servers that `quoll ensemble` starts. */
const IGNORED = /\.tmp$|(^|\/)lock-|.\/data\/quoll$/;
/** A session sends pings at any time, also during an fsync. */
const PING_BYTES = 12;
// The servers that a command starts are not tracked.
process.execArgv = [];

/** By the id of a file or directory, its durable content. */
const durable = new Map();
const saved = new Set();
const unsynced = new Set();

/** The number of a deleted inode is used again. */
function idOf(path) {
  const { ino, birthtimeNs } = fs.statSync(path, { bigint: true });
  return `${ino} ${birthtimeNs}`;
}

/** The checksum of a file, or the ids of a directory's entries by name. */
function contentOf(path) {
  if (!fs.statSync(path).isDirectory()) return crc32(fs.readFileSync(path));
  const directory = relative(root, fs.realpathSync(path));
  const entries = new Map();
  for (const name of fs.readdirSync(path)) {
    try {
      if (!IGNORED.test(join(directory, name))) entries.set(name, idOf(join(path, name)));
    } catch (error) {
      // Another thread has just renamed or removed it.
      if (error.code !== 'ENOENT') throw error;
    }
  }
  return entries;
}

function* walk(name = '') {
  const content = contentOf(join(root, name));
  yield { name, id: idOf(join(root, name)), content };
  if (content instanceof Map) for (const entry of content.keys()) yield* walk(join(name, entry));
}

const initial = new Map();
for (const { name, id, content } of walk()) {
  durable.set(id, content);
  initial.set(name, content);
}

function compare() {
  for (const { name, id, content } of walk()) {
    if (content instanceof Map) compareEntries(name, content, durable.get(id) ?? new Map());
    else {
      if (initial.get(name) !== content) saved.add(name);
      if (!isDurable(id, content)) unsynced.add(`the content of ${name}`);
    }
  }
}

/** A new file is empty, and the checksum of no bytes is 0. */
function isDurable(id, checksum) {
  return (durable.get(id) ?? 0) === checksum;
}

function compareEntries(directory, entries, kept) {
  for (const name of new Set([...entries.keys(), ...kept.keys()])) {
    if (entries.get(name) === kept.get(name)) continue;
    unsynced.add(`the ${entries.has(name) ? 'name' : 'removal'} of ${join(directory, name)}`);
  }
}

/** Returns what to call once the fsync has succeeded. */
function beginSync(fd) {
  const path = `/proc/self/fd/${fd}`;
  const content = contentOf(path);
  const id = idOf(path);
  return () => durable.set(id, content);
}

/** A write with O_DSYNC keeps a durable file durable. It does not flush earlier writes. */
function beginWrite(fd) {
  const path = `/proc/self/fd/${fd}`;
  const [, flags] = /flags:\s+(\d+)/.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'));
  const syncs = (Number.parseInt(flags, 8) & fs.constants.O_DSYNC) !== 0;
  return syncs && isDurable(idOf(path), contentOf(path)) ? () => beginSync(fd)() : () => {};
}

const CALLS = { fsync: beginSync, fdatasync: beginSync, write: beginWrite, writev: beginWrite };
for (const [name, begin] of Object.entries(CALLS)) {
  const original = fs[name];
  fs[name] = (fd, ...args) => {
    const callback = args.pop();
    const complete = begin(fd);
    original(fd, ...args, (error, ...results) => {
      if (!error) complete();
      callback(error, ...results);
    });
  };
}

const { open } = fs.promises;
fs.promises.open = async (...args) => {
  const handle = await open(...args);
  for (const name of ['sync', 'datasync']) {
    const original = handle[name].bind(handle);
    handle[name] = async () => {
      const complete = beginSync(handle.fd);
      await original();
      complete();
    };
  }
  return handle;
};
require('node:module').syncBuiltinESMExports();

// Standard output and standard error are sockets too.
const { write } = Socket.prototype;
Socket.prototype.write = function (data, ...rest) {
  if (this.remotePort === undefined || data.length !== PING_BYTES) compare();
  return write.call(this, data, ...rest);
};

process.on('exit', () => {
  compare();
  fs.writeSync(3, JSON.stringify({ saved: [...saved], unsynced: [...unsynced] }));
});
