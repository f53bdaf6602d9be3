// Reads of three voters and a growing number of observers that have joined, all on this machine,
// while one connection writes. Prints a line of JSON for each number:
//   node bench/observers.mjs [--counts 0,1,2,4] [--seconds 4] [--rounds 3]
// Servers and the generator share the processors, so the rate can't grow with the observers here.
// Each of them compiles while it runs, so the more there are, the longer they are warmed up.
// What can be seen is the processor time that a read takes: it has to stay the same.
import { parseArgs } from 'node:util';
import { Ensemble } from '../test/lib/ensemble.mjs';
import { eventually } from '../test/lib/waiting.mjs';
import { compileGenerator, Generator } from './lib/generator.mjs';
import { median } from './lib/stats.mjs';

const { values: options } = parseArgs({
  options: {
    counts: { type: 'string', default: '0,1,2,4' },
    seconds: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '3' },
  },
});
const [seconds, rounds] = [Number(options.seconds), Number(options.rounds)];
const WARMUP_S = 4;
/** Without a warm-up, so that it can be interrupted after a sample of any length. */
const WRITER_ARGS = ['-c', 1, '-d', 1, '-r', 0, '-w', 0];
const generator = new Generator(compileGenerator('.tmp/bench'));

for (const count of options.counts.split(',').map(Number)) {
  const ensemble = await Ensemble.create('observers', { size: 3, joined: count });
  await ensemble.startAll();
  await ensemble.leader();
  const samples = await measure(ensemble, count).finally(() => ensemble.stopAll());
  ensemble.removeFiles();
  console.log(JSON.stringify(summary(count, samples)));
}

async function measure(ensemble, count) {
  const address = ensemble.connectString;
  const pids = ensemble.ids.map((id) => ensemble.member(id).process.child.pid);
  await generator.createKeys(address.split(',')[0], 1000);
  await eventually('all have the log by gossip', () => hasTree(ensemble, count));
  const args = ['-c', 16 * (3 + count), '-d', 16, address];
  await generator.measure(args, { seconds: 1, warmupSeconds: WARMUP_S * (3 + count), pids });
  const samples = [];
  for (let round = 0; round < rounds; round += 1) {
    const writer = generator.start([...WRITER_ARGS, '-t', seconds + 2, address]);
    samples.push(await generator.measure(args, { seconds, warmupSeconds: 1, pids }));
    writer.interrupt();
    await writer.result;
  }
  return samples;
}

/** Before that their voters feed them. */
function hasTree(ensemble, count) {
  const observers = ensemble.ids.slice(3, 3 + count);
  return observers.every((id) =>
    ensemble.member(id).log.includes('observer is receiving the log by gossip'),
  );
}

function summary(observers, samples) {
  const perCore = samples.map((sample) => sample.opsPerSecond / sample.serverCores);
  return {
    observers,
    readsPerSecond: Math.round(median(samples.map(({ opsPerSecond }) => opsPerSecond))),
    readsPerCoreSecond: Math.round(median(perCore)),
  };
}
