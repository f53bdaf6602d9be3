import { expect, it } from 'vitest';
import { SimulatedEnsemble } from './real-clients.test-helper.ts';

/** 50 Mbit/s. */
const BYTES_PER_MS = 6_250;
const WRITES = 12;

it('two of three servers elect a stable leader despite large backlogs on narrow links', async () => {
  const ensemble = new SimulatedEnsemble(1, { lines: [], ownLines: [] });
  const { cluster, network } = ensemble;
  await ensemble.pass(3_000);
  const { leader } = cluster;
  const names = cluster.servers.map(({ name }) => name);
  const rest = names.filter((name) => name !== leader?.name);
  const clients = rest.map((name) => {
    const others = names.filter((other) => other !== name);
    network.links.split([`client of ${name}`], others);
    return ensemble.client(`client of ${name}`, { sessionTimeoutMs: 30_000 });
  });
  await ensemble.until(Promise.all(clients.map((client, i) => client.create(`/${i}`))));
  network.links.change(rest, rest, { bytesPerMs: BYTES_PER_MS });
  leader?.kill();
  const data = new Uint8Array(1_000_000);
  const writes = clients.flatMap((client, i) =>
    Array.from({ length: WRITES }, (_, n) => client.create(`/${i}/${n}`, data)),
  );
  expect(await ensemble.until(Promise.all(writes))).toHaveLength(2 * WRITES);
});
