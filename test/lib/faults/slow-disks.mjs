// Disks whose syncs a test can delay while the servers run. It needs a C compiler.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compileShim } from '../../disk/lib/device.mjs';

export class SlowDisks {
  #directory;
  #shim;

  constructor(directory) {
    mkdirSync(directory, { recursive: true });
    this.#directory = directory;
    this.#shim = compileShim(directory, 'latency');
    if (this.#shim === null) throw new Error('slow disks need a C compiler; install gcc');
  }

  /** What to put before the command line of server `id`. */
  wrapperOf(id) {
    return ['env', `LD_PRELOAD=${this.#shim}`, `QUOLL_SYNC_LATENCY_FILE=${this.#pathOf(id)}`];
  }

  /** From now on, each sync of server `id` takes `ms` longer. */
  delay(id, ms) {
    const path = this.#pathOf(id);
    // In one step: the server may read it at any moment.
    writeFileSync(`${path}.new`, String(ms * 1_000));
    renameSync(`${path}.new`, path);
  }

  /** How many syncs of server `id` have been delayed since the last call of `delay`. */
  delayedSyncs(id) {
    const path = this.#pathOf(id);
    return existsSync(path) ? readFileSync(path, 'utf8').split(' ').length - 1 : 0;
  }

  #pathOf(id) {
    return join(this.#directory, `latency-${id}`);
  }
}
