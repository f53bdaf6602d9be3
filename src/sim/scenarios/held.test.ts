import { expect, it } from 'vitest';
import type { Client } from '../../client/client.ts';
import { Call } from '../../client/core/call.ts';
import { Writer } from '../../common/base/writer.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import {
  encodePolicy,
  type PolicyDocument,
  type TenantEntry,
} from '../../common/protocol/policy.ts';
import { SUPER_AUTH } from '../config.ts';
import { SimulatedEnsemble } from '../real-clients.test-helper.ts';

const TIMEOUT_MS = 4_000;
const SESSION = { sessionTimeoutMs: TIMEOUT_MS, requestTimeoutMs: Number.POSITIVE_INFINITY };
const FLOODERS = ['f1', 'f2', 'f3', 'f4', 'f5', 'f6'];

/** The flooders are one tenant with these limits. Each client owns an ephemeral of its name. */
async function start(seed: number, limits: Omit<TenantEntry, 'name'>) {
  const ensemble = new SimulatedEnsemble(seed, { lines: ['tickTime=200'], ownLines: [] });
  await ensemble.pass(3_000);
  const operator = ensemble.client('operator', { auth: [{ scheme: 'digest', auth: SUPER_AUTH }] });
  const flooders = FLOODERS.map((name) => ensemble.client(name, SESSION));
  const members = FLOODERS.map((name) => `ip:${ensemble.network.find(name)?.address}`);
  await ensemble.until(
    Promise.all(flooders.map((zk, i) => zk.create(`/${FLOODERS[i]}`, '', { ephemeral: true }))),
  );
  const apply = (next: typeof limits, paths: PolicyDocument['paths'] = {}, then?: () => unknown) =>
    ensemble.until(setPolicy(operator, { name: 'flood', members, ...next }, paths).then(then));
  await apply(limits);
  await ensemble.pass(200);
  const alive = async (): Promise<string[]> => {
    await ensemble.until(operator.sync('/'));
    const names = await ensemble.until(operator.getChildren('/'));
    return FLOODERS.filter((name) => names.includes(name));
  };
  return { ensemble, flooders, apply, alive, operator };
}

function setPolicy(
  zk: Client,
  tenant: TenantEntry,
  paths: PolicyDocument['paths'],
): Promise<unknown> {
  const body = new Writer();
  body.buffer(encodePolicy({ tenants: [tenant], paths }));
  body.i64(-1);
  const call = new Call(Op.setPolicy, '', () => undefined);
  call.body = body.written();
  // biome-ignore lint/complexity/useLiteralKeys: raw requests are not part of the public client
  return zk['driver'].submit(call, {});
}

const flood = (zk: Client) => Array.from({ length: 60 }, () => zk.exists('/'));

it.each([1, 2, 3])(
  'held clients keep their sessions through a policy change and a leader kill (seed %d)',
  async (seed) => {
    const { ensemble, flooders, apply, alive } = await start(seed, { readsPerSecond: 1 });
    let answered = 0;
    const all = Promise.all(flooders.flatMap(flood).map((call) => call.then(() => answered++)));
    await ensemble.pass(2 * TIMEOUT_MS);
    await apply({ readsPerSecond: 2 });
    const { leader } = ensemble.cluster;
    leader?.kill();
    await ensemble.pass(3 * TIMEOUT_MS);
    expect(ensemble.cluster.leader).not.toBe(leader);
    expect(await alive()).toEqual(FLOODERS);
    expect(answered).toBeGreaterThan(20);
    expect(answered).toBeLessThan(120);
    await apply({});
    await ensemble.until(all);
  },
);

it.each([1, 2, 3])(
  'a held client that vanishes expires within two timeouts (seed %d)',
  async (seed) => {
    const { ensemble, flooders, alive } = await start(seed, { readsPerSecond: 1 });
    for (const call of flooders.flatMap(flood)) call.catch(() => {});
    await ensemble.pass(TIMEOUT_MS);
    ensemble.kill('f1');
    const servers = ensemble.cluster.servers.map(({ name }) => name);
    ensemble.network.links.split(['f2'], servers);
    await ensemble.pass(TIMEOUT_MS + 1_000);
    expect(await alive()).toEqual(FLOODERS.slice(1));
    await ensemble.pass(TIMEOUT_MS);
    expect(await alive()).toEqual(FLOODERS.slice(2));
  },
);

const BRAKED = { '/q': { znodes: 1_000, slowFrom: 0.8 } };

it.each([1, 2])(
  'runaway writers on all servers share one allowance, and others still lock (seed %d)',
  async (seed) => {
    const { ensemble, flooders, apply, alive, operator } = await start(seed, {});
    await ensemble.until(operator.create('/q'));
    await apply({}, BRAKED);
    const [locker, ...runaways] = flooders as [Client, ...Client[]];
    for (const zk of runaways) {
      for (let i = 0; i < 300; i++) zk.create('/q/item-', '', { sequential: true }).catch(() => {});
    }
    await ensemble.pass(3 * TIMEOUT_MS);
    const { length } = await ensemble.until(operator.getChildren('/q'));
    expect(length).toBeGreaterThanOrEqual(799);
    expect(length).toBeLessThan(835);
    for (let i = 0; i < 10; i++) {
      await ensemble.until(locker.create('/q/lock', '', { ephemeral: true }));
      await ensemble.until(locker.delete('/q/lock'));
    }
    const now = await ensemble.until(operator.getChildren('/q'));
    expect(now.length - length).toBeLessThan(2);
    expect(await alive()).toEqual(FLOODERS);
  },
);

it.each([1, 2, 3])(
  'a large write is not refused by a server that has yet to apply its grant (seed %d)',
  async (seed) => {
    const { ensemble, flooders, apply, operator } = await start(seed, {});
    await ensemble.until(operator.create('/big'));
    const write = () => flooders.map((zk) => zk.setData('/big', new Uint8Array(5_000)));
    for (let i = 0; i < 5; i++) {
      await apply({}, { '/big': { access: { flood: 'r' } } });
      const refused = await ensemble.until(Promise.allSettled(write()));
      expect(refused).toMatchObject(FLOODERS.map(() => ({ reason: { code: Err.noAuth } })));
      // The writes leave in the instant in which the operator has its reply.
      await apply({}, { '/big': { access: { flood: 'rw' } } }, () => Promise.all(write()));
    }
  },
);
