import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import type { OperatorClient } from './operator.ts';
import { type RecoverArguments, recoverQuorum } from './recover.ts';
import { Kept } from './terminal.test-helper.ts';

const position = { configurationId: 1, ballot: { round: 7, replica: 3 }, slot: 42 };
const plan = {
  refusal: null,
  zxid: 0x200000005,
  timeMs: 0,
  mayLoseWrites: true,
  uncompared: [2],
  servers: [
    { serverId: 3, isVoter: true, state: 'intact', position },
    { serverId: 2, isVoter: true, state: 'empty', position: null },
  ],
};
const status = { failure: null, conflict: null, isServing: true, setAside: ['set-aside/1'] };
const client = { send: async () => plan, until: async () => status } as unknown as OperatorClient;

it.each<[RecoverArguments, object]>([
  [{ dryRun: true }, {}],
  [{}, { isServing: true, setAside: 'set-aside/1' }],
])('with --json and %j, prints only the result on standard output', async (args, result) => {
  const kept = new Kept();
  await recoverQuorum({ ...args, json: true }, client, kept.terminal, Readable.from(['yes\n']));
  expect(kept.err).toContain('Later writes that only servers 2 had are lost');
  expect(JSON.parse(kept.out)).toEqual({
    zxid: '0x200000005',
    time: null,
    mayLoseWrites: true,
    uncompared: [2],
    servers: [{ ...plan.servers[0], position: [1, 7, 3, 42] }, plan.servers[1]],
    ...result,
  });
});
