// Everything besides its scenario that a stored run depends on.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildRelease, projectRoot } from '../../test/lib/builds.mjs';
import { CURATOR, zookeeperClassPath } from '../../test/lib/jars.mjs';
import { writeConfig } from '../../test/lib/servers.mjs';
import { PYTHON } from '../../test/slow/lib/clients.mjs';
import { describeHardware } from '../lib/machine.mjs';
import { THIS_BUILD } from './faults.mjs';
import { digestOf } from './store.mjs';

/** Each run has its own scenario in its key, and the goals only judge results. */
const NOT_MEASURING = /\/(scenarios|goals)\.mjs$/;
/** The time of a build, and the name of its code cache, which depends on that time. */
const BUILD_STAMPS = /"\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}Z"|\.[\da-f]{16}-(?=.*\.cache`)/g;

function filesIn(directory, pattern = /\./) {
  const names = readdirSync(directory, { recursive: true }).filter((name) => pattern.test(name));
  return names.sort().map((name) => join(directory, name));
}

const digestOfFiles = (paths) => digestOf(paths.map((path) => readFileSync(path)));

/** The same code keeps its stored runs when it is built again, as `npm run bench:manual` does. */
export function digestOfBundles(root) {
  const bundles = filesIn(join(root, 'dist'), /\.c?js$/);
  return digestOf(bundles.map((path) => readFileSync(path, 'utf8').replace(BUILD_STAMPS, '')));
}

/** The machine, the clients and the code that measures. */
export function setupOf(machine) {
  const inProject = (path) => join(projectRoot, 'test', path);
  const sources = [
    ...['slow/lib', 'slow/clients'].flatMap((folder) => filesIn(inProject(folder))),
    ...['network.mjs', 'slow-disks.mjs', 'delay.py'].map((name) => inProject(`lib/faults/${name}`)),
    inProject('disk/latency.c'),
  ];
  const kazoo = 'import kazoo.version as kazoo; print(kazoo.__version__)';
  return {
    machine: describeHardware(machine),
    suite: digestOfFiles(sources.filter((path) => !NOT_MEASURING.test(path))),
    // The settings of zoo.cfg that the suite does not choose itself.
    defaults: String(writeConfig),
    curator: CURATOR,
    kazoo: String(execFileSync(PYTHON, ['-c', kazoo])),
  };
}

/** Downloads or builds `build` if necessary. */
export async function identityOf(build) {
  if (build === THIS_BUILD)
    return `${digestOfBundles(projectRoot)} ${process.env.QUOLL_TEST_IO_THREADS ?? 0}`;
  const [, commit, version] = /^(?:released-(\w+)|zookeeper-(\d+\.\d+\.\d+))$/.exec(build) ?? [];
  if (commit) return digestOfBundles(buildRelease(commit).root);
  if (!version)
    throw new Error(`unknown build "${build}"; use quoll, released[-COMMIT] or zookeeper-X.Y.Z`);
  await zookeeperClassPath(version);
  return build;
}

export function titleOf(build) {
  if (build.startsWith('zookeeper-')) return build.replace('zookeeper-', 'ZooKeeper ');
  const root = build === THIS_BUILD ? projectRoot : buildRelease(build.split('-')[1]).root;
  return `Quoll ${JSON.parse(readFileSync(join(root, 'package.json'))).version}`;
}
