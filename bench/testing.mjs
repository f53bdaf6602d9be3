// How soon a server for tests answers: node bench/testing.mjs [--runs N]. Each run is a process of
// its own, for a test file is one, too: the first start has everything still to compile.
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { median } from './lib/stats.mjs';

const dist = new URL('../dist/', import.meta.url);
const { values: options } = parseArgs({
  options: { runs: { type: 'string', default: '15' }, child: { type: 'boolean', default: false } },
});

const cpuMs = () => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
};

/** From the call to the first answer, and what of it was work. */
async function measure(start) {
  const { connect } = await import(new URL('client.js', dist));
  const [beganMs, beganCpuMs] = [performance.now(), cpuMs()];
  const server = await start();
  const startMs = performance.now() - beganMs;
  const zk = await connect(server.connectString);
  await zk.exists('/');
  const figures = { startMs, replyMs: performance.now() - beganMs, cpuMs: cpuMs() - beganCpuMs };
  await zk.close();
  await server.close();
  return figures;
}

async function measureAll() {
  const { startServer, startEnsemble } = await import(new URL('testing.js', dist));
  return {
    'first server': await measure(startServer),
    'second server': await measure(startServer),
    'first ensemble of 3': await measure(startEnsemble),
    'second ensemble of 3': await measure(startEnsemble),
  };
}

if (options.child) console.log(JSON.stringify(await measureAll()));
else {
  const self = fileURLToPath(import.meta.url);
  const runs = Array.from({ length: Number(options.runs) }, () =>
    JSON.parse(execFileSync(process.execPath, [self, '--child'], { encoding: 'utf8' })),
  );
  console.log('median of', runs.length, 'processes, in ms');
  for (const name of Object.keys(runs[0])) {
    const figure = (key) => median(runs.map((run) => run[name][key])).toFixed(1);
    const [start, reply, cpu] = ['startMs', 'replyMs', 'cpuMs'].map(figure);
    console.log(`${name}: started ${start}, first reply ${reply}, of which processor ${cpu}`);
  }
}
