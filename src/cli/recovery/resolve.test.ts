import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import type { Keep } from '../../server/cluster/lineage/sides.ts';
import type { OperatorClient } from '../connection/operator.ts';
import { Kept } from '../terminal.test-helper.ts';
import { resolveConflict } from './resolve.ts';

/** Runs the command on a successor that then reports no conflict, and this cluster id. */
async function resolved(keep: Keep, clusterId: string | null, more = {}): Promise<string> {
  const conflict = { side: 'new', code: 'contested-ensemble' };
  const client = {
    send: async () => ({ serverId: 1, clusterId: 'new', conflict, sides: [], ...more }),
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

const SIDE = { servers: [1], addresses: ['zk1:2888'], hasQuorum: true, last: null };

it('prints the writes of each side, and the lines that a server needs to join', async () => {
  const sides = [
    { ...SIDE, name: 'new', writesSinceSplit: 'no' },
    { ...SIDE, name: 'old', writesSinceSplit: 'yes' },
  ];
  const rejoining = {
    servers: [{ serverId: 1, prospect: 'is-standalone' }],
    lines: ['server.1=zk1:2888:3888', 'server.2=zk2:2888:3888'],
  };
  const out = await resolved('old', null, { sides, rejoining });
  expect(out).toContain('Client writes since the split: new: no, old: yes.');
  expect(out).toMatch(/Server 1 cannot join .*\n.*\n {2}server\.1=.*\n {2}server\.2=.*\nKept/);
});
