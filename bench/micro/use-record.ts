/**
 * What the record of use adds to a getData, for clients with few and with many subtrees. Compare it
 * with a whole read's CPU time in `npm run bench:release`. Run: `npx rolldown
 * bench/micro/use-record.ts --platform node -f esm -o .tmp/use-bench.mjs`, then
 * `node .tmp/use-bench.mjs`.
 */
import { Writer } from '../../src/base/writer.ts';
import { SimClock } from '../../src/io/memory/clock.ts';
import { SubtreeUseRecorder } from '../../src/server/policy/use-record.ts';
import { Identities } from '../../src/state/identities.ts';
import type { ReadCaller } from '../../src/state/state-reader.ts';
import { Harness } from '../../src/state/testing/harness.ts';

const READS = 1_000;
const ROUNDS = 100;
const SAMPLES = 9;
const LOADS: Record<string, (i: number) => string> = {
  'one znode': () => '/app/config',
  'the children of one znode': (i) => `/app/key-${i}`,
  'twelve subtrees in turn': (i) => `/kafka/part-${i % 4}/kind-${i % 3}/key-${i}`,
};

for (const [name, pathOf] of Object.entries(LOADS)) {
  const harness = new Harness();
  const session = harness.open();
  // As in a socket's buffer, the paths of all requests are in one array.
  const input = new Writer();
  const ends = Array.from({ length: READS }, (_, i) => {
    const names = pathOf(i).split('/');
    for (let n = 2; n <= names.length; n++) session.create(names.slice(0, n).join('/'), 'data');
    input.raw(Buffer.from(pathOf(i)));
    return input.at;
  });
  const out = new Writer();
  const cpuNs = (caller: ReadCaller): number => {
    const before = process.cpuUsage();
    for (let round = 0; round < ROUNDS; round++) {
      for (let i = 0; i < READS; i++) {
        out.clear();
        const error = harness.state.query.getData(
          input.bytes,
          ends[i - 1] ?? 0,
          ends[i]!,
          caller,
          out,
        );
        if (error !== 0) throw new Error('a read failed');
      }
    }
    const { user, system } = process.cpuUsage(before);
    return (1_000 * (user + system)) / (ROUNDS * READS);
  };
  const askers = [null, new SubtreeUseRecorder(new SimClock()).of(Identities.none, '10.0.0.1')].map(
    (use) => ({ identities: Identities.none, tenant: null, flags: 0, refused() {}, use }),
  );
  const samples = Array.from({ length: SAMPLES }, () => askers.map(cpuNs));
  const [without, within] = [0, 1].map((i) => Math.round(Math.min(...samples.map((s) => s[i]!))));
  console.log(`${name}: ${without} ns without the record, ${within} ns with it`);
}
