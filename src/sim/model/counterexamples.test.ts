import { readdirSync, readFileSync } from 'node:fs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { MODELS } from '../../../spec/models.mjs';
import { Scene } from '../scenarios/scene.test-helper.ts';
import { replay } from './replay.test-helper.ts';
import { SWITCH_OFF } from './rules.test-helper.ts';

const stepsOf = (name: string): string =>
  readFileSync(new URL(`../../../spec/counterexamples/${name}.txt`, import.meta.url), 'utf8');
const WITH_OWN_TEST = ['NEW_IDENTITY', 'A_PEER_REMEMBERS'];

afterEach(() => void vi.restoreAllMocks());

describe.each(MODELS.filter(({ isReplayed }) => isReplayed))('$name', ({ name, rules }) => {
  const replayed = rules.filter((rule) => !WITH_OWN_TEST.includes(rule));

  it.each(replayed)('the counterexample of %s does harm only without that rule', (rule) => {
    const steps = stepsOf(`${name}/${rule}`);
    expect(replay(steps)).toEqual([]);
    SWITCH_OFF[rule]();
    expect(replay(steps)).toEqual([/^read .*\n$/m.test(steps) ? 'FRESH_READS' : 'AGREEMENT']);
  });
});

it('each method that a model names exists', () => {
  const textsIn = (folder: string, ending: string): string[] =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith(ending))
      .map((name) => readFileSync(`${folder}/${name}`, 'utf8'));
  const sources = ['paxos', 'cluster', 'runtime'].flatMap((one) => textsIn(`src/${one}`, '.ts'));
  const models = textsIn('spec', '.pml').join('');
  const named = [...models.matchAll(/\b([A-Z][a-z]\w+)\.([a-z]\w+)/g)];
  const exists = ([, type, method]: string[]): boolean =>
    sources.some((text) => text.includes(`class ${type} `) && text.includes(` ${method}(`));
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter((one) => !exists(one)).map(([name]) => name)).toEqual([]);
});

it('a rollback that no reachable peer knows of does harm, as the guarantees say', () => {
  expect(replay(stepsOf('rollback/A_PEER_REMEMBERS'))).toEqual(['AGREEMENT']);
});

// NEW_IDENTITY is a rule of the transport, so its counterexample needs whole servers.
it('a voter with an empty disk forms no quorum with one that lacks a write', async () => {
  const ids = [1, 2, 3];
  const lines = ids.map((id) => `server.${id}=s${id}:2888:3888;2181`);
  const scene = new Scene();
  for (const id of ids) scene.start(id, lines);
  await scene.reconfig(1, '', null);
  await scene.follow(...ids);
  scene.kill(2);
  await scene.reconfig(1, '', null);
  scene.kill(1);
  scene.wipe(3);
  for (const id of [2, 3]) scene.start(id, lines);
  expect(await scene.electedMeanwhile()).toEqual([]);
  scene.start(1, lines);
  await scene.follow(1, 2);
  expect(scene.said.filter((line) => line.includes('conflicting log'))).toEqual([]);
});
