// What a benchmark of one standalone server needs.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot, scratchDirectory } from '../../test/lib/builds.mjs';
import { killAll } from '../../test/lib/commands.mjs';
import { compileGenerator, Generator } from './generator.mjs';
import { OwnServer } from './servers.mjs';

/** The server is not started yet. Its directory and all child processes end with this process. */
export function openWorkspace(name) {
  const directory = scratchDirectory(`bench-${name}`);
  process.on('exit', () => {
    killAll();
    rmSync(directory, { recursive: true, force: true });
  });
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
  const binary = compileGenerator(join(projectRoot, '.tmp/bench'));
  const server = new OwnServer('quoll', projectRoot, directory);
  return { server, generator: new Generator(binary) };
}
