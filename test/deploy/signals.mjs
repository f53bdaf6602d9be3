// The image's program, as the Dockerfile prepares it, on the image's Node.js.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { projectRoot } from '../lib/builds.mjs';
import { outputOf } from '../lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { deployPath, scratch } from './programs.mjs';

/** A server survives SIGUSR1 with the flag that blocks it, and `quoll lock` still forwards it. */
export async function signals() {
  const dockerfile = readFileSync(deployPath('docker/Dockerfile'), 'utf8');
  const [, major] = /^ARG NODE_IMAGE=node:(\d+)/m.exec(dockerfile);
  const [, step] = /^RUN (sed .*)/m.exec(dockerfile);
  const env = { ...process.env, PATH: `${projectRoot}/.tmp/node-${major}/bin:${process.env.PATH}` };
  const root = `${scratch}/signals`;
  const prepare = `mkdir "$1"; cp -r dist "$1"; cd "$1"; ${step.replace('/opt/quoll', `${projectRoot}/deploy`)}`;
  await outputOf('sh', ['-ec', prepare, 'sh', root], { env, cwd: projectRoot });
  const binary = `${root}/dist/quoll.cjs`;
  const port = await freePort();
  // The wrapper leaves out this process's Node.js, so that the program's first line applies.
  const wrapper = ['bash', '-c', 'exec "$@"'];
  const server = await startServer('quoll', writeConfig(root, port, {}), port, {
    binary,
    wrapper,
    env,
  });
  try {
    assert.match(readFileSync(`/proc/${server.child.pid}/cmdline`, 'utf8'), /--disable-sigusr1/);
    for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGQUIT']) server.kill(signal);
    const command = `trap 'echo forwarded; exit 0' USR1
      for i in $(seq 600); do kill -USR1 $PPID; sleep 0.1; done`;
    const lock = ['lock', '/lock', '--server', `127.0.0.1:${port}`, '--', 'sh', '-c', command];
    assert.match(await outputOf(binary, lock, { env }), /forwarded/);
  } finally {
    await server.stop();
  }
}
