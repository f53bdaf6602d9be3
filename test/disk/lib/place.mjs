// A server with a directory of its own, started and ended as a test wants it.

import { mkdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { freePort, projectRoot, startServer, writeConfig } from '../../lib/servers.mjs';
import { waitFor } from '../../lib/waiting.mjs';

/** For a wait that ends with an event. It only ends a hung test, so it allows for a busy machine. */
export const patienceMs = 120_000;

export class Place {
  /** Holds the directories of all places. */
  static parent = join(projectRoot, '.tmp/disk-test');
  server = null;
  #binary;

  static async create(name, binary, settings = {}) {
    const directory = join(Place.parent, `${process.pid}-${name}`);
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    // The shim recognizes files by their real paths.
    return new Place(realpathSync(directory), await freePort(), binary, settings);
  }

  constructor(directory, port, binary, settings) {
    this.directory = directory;
    this.dataDirectory = join(directory, 'data');
    this.port = port;
    this.#binary = binary;
    this.configure(settings);
  }

  configure(settings) {
    this.configPath = writeConfig(this.directory, this.port, settings);
  }

  get logPath() {
    return `${this.configPath}.out`;
  }

  /** What the server has said since it was created, on standard output and error. */
  get log() {
    return readFileSync(this.logPath, 'utf8');
  }

  async start({ wrapper = [], wait = true } = {}) {
    const options = { binary: this.#binary, wrapper, wait, startTimeoutMs: patienceMs };
    this.server = await startServer('quoll', this.configPath, this.port, options);
  }

  async kill() {
    this.server.kill('SIGKILL');
    await this.server.exited;
  }

  /** How the server ended by itself: `code 3`, `SIGKILL`; null if it did not within the time. */
  async ended(limitMs) {
    await waitFor(() => this.server.exit !== null, limitMs);
    return this.server.exit;
  }

  /** Ends the server, whatever has become of the test; keeps the files if `keep`. */
  async dispose(keep = false) {
    if (this.server !== null) await this.kill();
    if (!keep) rmSync(this.directory, { recursive: true, force: true });
  }
}
