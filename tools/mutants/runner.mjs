// Sends requests to `worker.mjs`, and replaces that process when it has ended.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export class Runner {
  #bundleDir;
  #child = null;
  #resolve;

  constructor(bundleDir) {
    this.#bundleDir = bundleDir;
  }

  /** A crash or a hang gives a reply with `failed`, as a failed test does. */
  async ask(request) {
    this.#child ??= this.#start();
    const reply = await new Promise((resolve) => {
      this.#resolve = resolve;
      // If the process has just ended, its `close` event gives the reply.
      this.#child.send(request, () => {});
    });
    if (reply.leftServer) await this.stop();
    return reply;
  }

  async stop() {
    if (this.#child === null) return;
    this.#child.kill('SIGKILL');
    await once(this.#child, 'close');
  }

  #start() {
    // A test that crashes does not remove its files.
    const scratch = mkdtempSync(join(tmpdir(), 'mutants-'));
    const removeScratch = () => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
    const env = { ...process.env, TMPDIR: scratch };
    // These would change the fuzzer's seeds, or record a mutant's output in the scripts.
    for (const name of ['REWRITE', 'SEEDED', 'FUZZ_SEED', 'FUZZ_COUNT'])
      delete env[`QUOLL_${name}`];
    const child = fork(new URL('worker.mjs', import.meta.url), [this.#bundleDir], {
      env,
      execArgv: ['--max-old-space-size=1024'],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    let stderr = '';
    child.stderr.on('data', (text) => {
      stderr = (stderr + text).slice(-4000);
    });
    process.once('exit', removeScratch);
    child.on('message', (reply) => this.#resolve(reply));
    child.on('close', (code, signal) => {
      process.off('exit', removeScratch);
      removeScratch();
      this.#child = null;
      this.#resolve({ failed: true, error: `the process ended with ${signal ?? code}\n${stderr}` });
    });
    return child;
  }
}
