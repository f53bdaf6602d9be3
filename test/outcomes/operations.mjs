// The writes of a history, and the rule that judges them. Each write gets a subtree of its own, so
// the final tree shows whether it was applied, and how often.
import { isDeepStrictEqual } from 'node:util';

/** A subtree before its write: the data and version of each znode, by relative path. */
export const BEFORE = { '/a': 'old@0', '/a/b': 'old@0' };

/**
 * Each kind of write in the form of each interface, for the subtree `at`.
 * - `after`: the subtree once the write is applied. Without it, the write must be refused.
 * - `hasSteps`: the write may be partly applied if its outcome is unknown.
 * - `printed`: the shell's output on success, if there is any.
 */
export const OPERATIONS = {
  create: {
    after: { ...BEFORE, '/c': 'new@0' },
    api: (at) => ['POST', `node?path=${at}/c`, { text: 'new' }],
    shell: (at) => `create ${at}/c new`,
    printed: /^Created \S+\/c$/,
    command: (at) => `create ${at}/c new`,
    client: (at, zk) => zk.create(`${at}/c`, 'new'),
  },
  createSequential: {
    after: { ...BEFORE, '/c-0000000001': 'new@0' },
    api: (at) => ['POST', `node?path=${at}/c-`, { text: 'new', mode: 'persistentSequential' }],
    shell: (at) => `create -s ${at}/c- new`,
    printed: /^Created \S+\/c-0000000001$/,
    command: (at) => `create -s ${at}/c- new`,
    client: (at, zk) => zk.create(`${at}/c-`, 'new', { sequential: true }),
  },
  set: { after: { ...BEFORE, '/a': 'new@1' }, ...setIfVersion(-1) },
  setIfCurrent: { after: { ...BEFORE, '/a': 'new@1' }, ...setIfVersion(0) },
  setIfStale: setIfVersion(7),
  delete: { after: { '/a': 'old@0' }, ...deletionOf('/a/b') },
  deleteParent: deletionOf('/a'),
  deleteRecursive: {
    after: {},
    api: (at) => ['POST', `subtree/delete?path=${at}/a`, { znodes: 2 }],
    shell: (at) => `deleteall ${at}/a`,
    command: (at) => `rm -r ${at}/a`,
    client: (at, zk) => zk.deleteRecursive(`${at}/a`),
  },
  copy: {
    after: { ...BEFORE, '/c': 'old@0', '/c/b': 'old@0' },
    hasSteps: true,
    api: (at) => ['POST', `subtree/copy?path=${at}/a`, { to: `${at}/c` }],
    command: (at) => `cp ${at}/a ${at}/c`,
  },
  move: {
    after: { '/c': 'old@0', '/c/b': 'old@0' },
    hasSteps: true,
    api: (at) => ['POST', `subtree/move?path=${at}/a`, { to: `${at}/c` }],
    command: (at) => `mv ${at}/a ${at}/c`,
  },
};

function setIfVersion(version) {
  return {
    api: (at) => ['PUT', `node?path=${at}/a`, { text: 'new', version }],
    shell: (at) => `set -v ${version} ${at}/a new`,
    command: (at) => `set ${at}/a new${version < 0 ? '' : ` --if-version ${version}`}`,
    client: (at, zk) => zk.setData(`${at}/a`, 'new', { version }),
  };
}

function deletionOf(path) {
  return {
    api: (at) => ['DELETE', `node?path=${at}${path}&version=-1`],
    shell: (at) => `delete ${at}${path}`,
    command: (at) => `rm ${at}${path}`,
    client: (at, zk) => zk.delete(`${at}${path}`),
  };
}

/** Whether a write with this outcome may have left the subtree `found`. */
export function isExplained({ kind, outcome }, found) {
  const { after, hasSteps } = OPERATIONS[kind];
  const isApplied = isDeepStrictEqual(found, after);
  const isUntouched = isDeepStrictEqual(found, BEFORE);
  if (outcome === 'success') return isApplied;
  if (outcome === 'failure') return isUntouched;
  if (!hasSteps) return isApplied || isUntouched;
  const contains = (subtree) => Object.keys(subtree).every((path) => found[path] === subtree[path]);
  return contains(BEFORE) || contains(after);
}
