// The runs so far, in one file for each combination of setup, build and scenario.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { definitionOf } from '../../test/slow/lib/scenarios.mjs';

export function digestOf(parts) {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part).update('\0');
  return hash.digest('hex').slice(0, 16);
}

export class Store {
  #directory;
  #setup;
  #identities;

  /** `setup` is all that the runs have in common, and `identities` tells what each build is. */
  constructor(directory, setup, identities) {
    mkdirSync(directory, { recursive: true });
    this.#directory = directory;
    this.#setup = setup;
    this.#identities = identities;
  }

  /** Maps each build to its runs of `scenario`. */
  runsOf(scenario) {
    const builds = Object.keys(this.#identities);
    return Object.fromEntries(builds.map((build) => [build, this.#read(scenario, build)]));
  }

  add(scenario, build, run) {
    const path = this.#pathOf(scenario, build);
    // In one step, so that an interruption leaves no partial file.
    writeFileSync(`${path}.new`, JSON.stringify([...this.#read(scenario, build), run]));
    renameSync(`${path}.new`, path);
  }

  discard(scenario, build) {
    rmSync(this.#pathOf(scenario, build), { force: true });
  }

  #read(scenario, build) {
    const path = this.#pathOf(scenario, build);
    return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : [];
  }

  #pathOf(scenario, build) {
    const key = JSON.stringify([this.#setup, this.#identities[build], definitionOf(scenario)]);
    return join(this.#directory, `${scenario.name}.${build}.${digestOf([key])}.json`);
  }
}
