// Takes a secured ensemble through renewals, elections and snapshot installs, and looks for growth.
//   node test/soak/ensemble.mjs [--minutes N] [--binary FILE]
import { readdirSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { connect, digestMd5 } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { testWithReport } from '../lib/report.mjs';
import { removeOnSuccess } from '../lib/testing.mjs';
import { pauseMs } from '../lib/waiting.mjs';
import { judgeGrowth, sizeText } from './lib/judge.mjs';
import { retained } from './lib/retained.mjs';
import { sample } from './lib/samples.mjs';
import { Site, until } from './lib/site.mjs';

const { values: options } = parseArgs({
  options: {
    minutes: { type: 'string', default: '30' },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
  },
});

const durationMs = Number(options.minutes) * 60_000;
const MEGABYTE = 1_048_576;
const ROUND_MS = 45_000;
/** Until then, not every server has led, uploaded and installed a snapshot. */
const WARM_UP_ROUNDS = 8;
const MEASURED_ROUNDS_MIN = 8;
const VISITS_PER_ROUND = 20;
const LARGE_VALUE = Buffer.alloc(500_000);

/** How much the second half may exceed the first: a share of it, and a floor for small figures. */
const TOLERANCES = {
  heapBytes: { share: 0, floor: MEGABYTE },
  bufferBytes: { share: 0, floor: 5 * MEGABYTE },
  residentBytes: { share: 0.1, floor: 12 * MEGABYTE },
  descriptors: { share: 0, floor: 2 },
  files: { share: 0, floor: 2 },
  diskBytes: { share: 0.2, floor: 16 * MEGABYTE },
};
const ARCHIVE_TOLERANCE = { share: 0.25, floor: 10 };

/** The archive keeps the host name of each former uploader for a day, whatever its retention. */
const countFiles = (directory) =>
  readdirSync(directory, { recursive: true }).filter((name) => !name.endsWith('.host')).length;

function connectTo(site, id) {
  return connect(`127.0.0.1:${site.ensemble.member(id).securePort}`, {
    tls: () => site.clientTls(),
    sasl: () => digestMd5({ user: 'app', password: site.password })(),
    sessionTimeoutMs: 40_000,
    connectTimeoutMs: 120_000,
    requestTimeoutMs: 120_000,
  });
}

/** A short session with an ephemeral znode and some writes. */
async function visit(site, id) {
  const zk = await connectTo(site, id);
  try {
    const path = await zk.create('/visitor-', '', { mode: 'ephemeral', sequential: true });
    await Promise.all(Array.from({ length: 50 }, (_, i) => zk.setData(path, String(i))));
  } finally {
    await zk.close();
  }
}

/** `residents` has a client of each server, which lives through all rounds. */
async function playRound(site, residents, round) {
  const { ids } = site.ensemble;
  await site.renew();
  await site.elect();
  await site.healthy();
  const writer = residents[(round + 1) % ids.length];
  const write = () =>
    Promise.allSettled([1, 2, 3, 4].map(() => writer.setData('/large', LARGE_VALUE)));
  await site.installSnapshot(ids[round % ids.length], write);
  await site.healthy();
  for (const zk of residents) await zk.connected();
  await writer.setData('/round', String(round));
  for (const zk of residents) {
    await until('every client reads the last write', () =>
      zk.getData('/round', { as: 'string' }).then(
        ({ data }) => data === String(round),
        () => false,
      ),
    );
  }
  for (let i = 0; i < VISITS_PER_ROUND; i += 1) await visit(site, ids[i % ids.length]);
}

async function measure(site) {
  const servers = [];
  for (const id of site.ensemble.ids) {
    const place = site.placeOf(id);
    const memory = await retained(place);
    servers.push({ ...memory, ...(await sample(place)), files: countFiles(place.dataDirectory) });
  }
  return { servers, archiveFiles: countFiles(site.archive) };
}

function summary({ servers, archiveFiles }) {
  const figures = Object.keys(TOLERANCES).map(
    (name) => `${name} ${servers.map((one) => sizeText(name, one[name])).join(', ')}`,
  );
  return `${figures.join('; ')}; archive ${archiveFiles}`;
}

async function soak(report, site) {
  await site.start();
  const { ids } = site.ensemble;
  const residents = await Promise.all(ids.map((id) => connectTo(site, id)));
  for (const path of ['/large', '/round']) await residents[0].create(path);
  const rounds = [];
  const endMs = performance.now() + durationMs;
  while (performance.now() < endMs || rounds.length < WARM_UP_ROUNDS + MEASURED_ROUNDS_MIN) {
    await Promise.all([playRound(site, residents, rounds.length), pauseMs(ROUND_MS)]);
    rounds.push(await measure(site));
    report.progress(`round ${rounds.length}: ${summary(rounds.at(-1))}`);
  }
  await Promise.all(residents.map((zk) => zk.close()));
  const measured = rounds.slice(WARM_UP_ROUNDS);
  for (const [i, id] of ids.entries()) {
    for (const [name, tolerance] of Object.entries(TOLERANCES)) {
      judgeGrowth(
        report,
        `server ${id}, ${name}`,
        measured.map(({ servers }) => servers[i][name]),
        tolerance,
      );
    }
  }
  judgeGrowth(
    report,
    'files in the archive',
    measured.map((one) => one.archiveFiles),
    ARCHIVE_TOLERANCE,
  );
  report.check(
    'no renewal is reported as a failed handshake',
    ids.map((id) => (site.timesLogged(id, 'peer-handshake-failed') === 0 ? null : `server ${id}`)),
  );
}

const directory = scratchDirectory('soak-ensemble');
removeOnSuccess(directory);
testWithReport('ensemble soak', { timeout: durationMs + 1_800_000 }, async (report) => {
  const site = new Site(directory, options.binary);
  await soak(report, site).finally(() => site.ensemble?.stopAll());
});
