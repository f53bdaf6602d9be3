import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import type { Keep } from '../../runtime/operator/messages.ts';
import type { OperatorClient } from '../connection/operator.ts';
import { Kept } from '../terminal.test-helper.ts';
import { resolveConflict } from './resolve.ts';

/** Runs the command on a successor that then reports no conflict, and this cluster id. */
async function resolved(keep: Keep, clusterId: string | null): Promise<string> {
  const conflict = { side: 'new', code: 'contested-ensemble' };
  const client = {
    send: async () => ({ serverId: 1, clusterId: 'new', conflict }),
    until: async () => ({ serverId: 1, clusterId, conflict: null }),
  } as unknown as OperatorClient;
  const kept = new Kept();
  await resolveConflict({ keep, yes: true }, client, kept.terminal, Readable.from([]));
  return kept.out;
}

it.each([
  ['new', 'new'],
  ['old', 'old'],
  ['old', null],
] as const)('keeps the %s ensemble if the server then belongs to %s', async (keep, clusterId) => {
  expect(await resolved(keep, clusterId)).toContain(`Kept the ${keep} ensemble.`);
});

it('fails if the server has restarted on the data that it should have set aside', async () => {
  await expect(resolved('old', 'new')).rejects.toThrow('the conflict persists');
});
