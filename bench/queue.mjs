// How a queue's consumers scale at a round trip of 10 ms, beside Curator's queue and kazoo's
// LockingQueue. It exits with 3 if Quoll's queue misses a goal.
//   node bench/queue.mjs [--only quoll,curator,kazoo] [--scale 1] [--build DIR] [--markdown FILE]
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { parseArgs } from 'node:util';
import { projectRoot } from '../test/lib/builds.mjs';
import { pauseMs } from '../test/lib/waiting.mjs';
import { SESSION_TIMEOUT_MS, withSite } from './growth/site.mjs';
import { GOAL_MISSED } from './lib/goals.mjs';
import { requireLts } from './lib/lts.mjs';
import { describeHardware, describeMachine, machineFacts } from './lib/machine.mjs';
import { withSection } from './lib/markdown.mjs';
import { listOption, positiveOption } from './lib/options.mjs';
import { formatNumber, markdownRow } from './lib/stats.mjs';
import { LIBRARIES } from './queue/libraries.mjs';

const MARKER = '<!-- queues: written by node bench/queue.mjs --markdown -->';
const ONE_WAY_MS = 5;
const SPEED_UP_MIN = 6;
const REQUESTS_MAX = 5;
/** Time for the requests that follow a delivery, or the start of the consumers. */
const SETTLE_MS = 500;

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(LIBRARIES).join() },
    scale: { type: 'string', default: '1' },
    build: { type: 'string', default: projectRoot },
    markdown: { type: 'string' },
  },
});
const scaled = (size) => Math.ceil(size * positiveOption(values, 'scale'));
const [busy, idle] = [scaled(16), scaled(100)];

/** A proxy that delays both directions. */
async function distantFrom(port) {
  const relay = (from, to) => {
    from.on('data', (data) => setTimeout(() => to.write(data), ONE_WAY_MS));
    from.on('error', () => {}).on('close', () => to.destroy());
  };
  const proxy = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port, noDelay: true });
    relay(near, far);
    relay(far, near);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return proxy;
}

/** Each measurement has a new server, and each consumer its own session. */
function withConsumers(library, consumers, work) {
  return withSite(values.build, async (site) => {
    const proxy = await distantFrom(site.server.port);
    const addresses = { near: site.server.address, far: `127.0.0.1:${proxy.address().port}` };
    const queue = library.start(site, {
      ...addresses,
      path: '/jobs',
      timeoutMs: SESSION_TIMEOUT_MS,
    });
    try {
      await queue.do('open', consumers);
      return await work(queue, site);
    } finally {
      await queue.end();
      proxy.close();
    }
  });
}

const drain = (library, consumers, jobs) =>
  withConsumers(library, consumers, async (queue, site) => {
    await queue.do('put', jobs);
    const { result: tookMs, requests } = await site.observe(async () => {
      const startedAtMs = performance.now();
      await queue.do('consume', 0);
      await queue.do('await', jobs);
      return performance.now() - startedAtMs;
    });
    return { rate: (jobs * 1000) / tookMs, requests: requests / jobs };
  });

/** The requests for an item that arrives while all consumers wait, with its `put` and the pings. */
const wake = (library, jobs) =>
  withConsumers(library, idle, async (queue, site) => {
    const deliver = async () => {
      await queue.do('put', 1);
      await queue.do('await', 1);
      await pauseMs(SETTLE_MS);
    };
    await queue.do('consume', 0);
    await pauseMs(4 * SETTLE_MS);
    await deliver();
    const { requests } = await site.observe(async () => {
      for (let i = 0; i < jobs; i++) await deliver();
    });
    return requests / jobs;
  });

const ROWS = {
  'Jobs a second, 1 consumer': ({ one }) => one.rate,
  [`Jobs a second, ${busy} consumers`]: ({ many }) => many.rate,
  'Requests for a job, 1 consumer': ({ one }) => one.requests,
  [`Requests for a job, ${busy} consumers`]: ({ many }) => many.requests,
  [`Requests for a new item, ${idle} idle consumers`]: ({ waking }) => waking,
};

if (values.markdown !== undefined) requireLts();
const machine = machineFacts(true);
console.log(describeMachine(machine));
const results = [];
for (const key of listOption(values, 'only', Object.keys(LIBRARIES))) {
  const library = await LIBRARIES[key]();
  const one = await drain(library, 1, scaled(100));
  const many = await drain(library, busy, scaled(500));
  results.push({ name: library.name, one, many, waking: await wake(library, scaled(10)) });
  const isMissed = many.rate < SPEED_UP_MIN * one.rate || many.requests > REQUESTS_MAX;
  if (key === 'quoll' && isMissed) process.exitCode = GOAL_MISSED;
}
const heading = ['Case', ...results.map(({ name }) => name)];
const rows = Object.entries(ROWS).map(([title, figureOf]) => [
  title,
  ...results.map((result) => formatNumber(figureOf(result))),
]);
const table = [heading, heading.map(() => '---'), ...rows].map(markdownRow).join('\n');
const { version } = JSON.parse(readFileSync(`${values.build}/package.json`, 'utf8'));
const text = `${table}\n\nMeasured with Quoll ${version} on ${describeHardware(machine)}.`;
console.log(`\n${text}`);
if (values.markdown !== undefined) {
  const page = withSection(readFileSync(values.markdown, 'utf8'), MARKER, text);
  if (page === null) throw new Error(`${values.markdown} lacks the marker ${MARKER}`);
  writeFileSync(values.markdown, page);
}
