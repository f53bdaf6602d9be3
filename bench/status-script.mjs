// Compares the CPU time of `zkServer.sh status` with that of Debian's script, in alternating runs
// against one server. It exits with 3 unless Quoll's needs less.
//   node bench/status-script.mjs
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { projectRoot, scratchDirectory } from '../test/lib/builds.mjs';
import { freePort, startServer, writeConfig } from '../test/lib/servers.mjs';
import { GOAL_MISSED } from './lib/goals.mjs';

const ROUNDS = 11;
const scripts = [`${projectRoot}/deploy/bin/zkServer.sh`, '/usr/share/zookeeper/bin/zkServer.sh'];
const directory = scratchDirectory('status-script');
const port = await freePort();
const config = writeConfig(directory, port);

function cpuSeconds(script) {
  const env = { PATH: process.env.PATH, TIMEFORMAT: '%U %S', ZOOCFGDIR: directory };
  const args = ['--norc', '-c', 'time { "$0" status "$1" 2>&1; }', script, config];
  const { stdout, stderr } = spawnSync('bash', args, { env, encoding: 'utf8' });
  if (!/^Mode: /m.test(stdout)) throw new Error(`${script} reports no mode:\n${stdout}`);
  const [user, system] = stderr.split(' ').map(Number);
  return user + system;
}

const server = await startServer('quoll', config, port);
try {
  const rounds = Array.from({ length: ROUNDS }, () => scripts.map(cpuSeconds));
  const [quoll, zooKeeper] = scripts.map(
    (_, i) => rounds.map((round) => round[i]).sort((a, b) => a - b)[(ROUNDS - 1) / 2],
  );
  console.log(`median CPU time: Quoll ${quoll.toFixed(3)} s, ZooKeeper ${zooKeeper.toFixed(3)} s`);
  process.exitCode = quoll < zooKeeper ? 0 : GOAL_MISSED;
} finally {
  await server.stop();
  rmSync(directory, { recursive: true });
}
