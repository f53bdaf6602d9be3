// The disk is full: writes are refused, reads go on, sessions live, and all is well again once
// there is space. The disk is a small volume of the test's own.

import { fourLetterWord } from '../lib/servers.mjs';
import { pauseMs, waitFor } from '../lib/waiting.mjs';
import { Connection } from '../lib/wire.mjs';
import { Ledger } from './lib/ledger.mjs';
import { Place, patienceMs } from './lib/place.mjs';
import { SmallDisk } from './lib/small-disk.mjs';

/** Together with what the server lays out ahead it leaves some 25 MB for the log. */
const ballastMegabytes = 52;
const sessionTimeoutMs = 4000;
const fullMs = 1.5 * sessionTimeoutMs;
const SMALL_VALUES = { depth: 8, dataBytes: 20_000 };
/** The writes in flight need a good part of the reserve. */
const LARGE_VALUES = { depth: 4, dataBytes: 150_000 };

/** A session that does nothing but ping. */
class Idler {
  static async open(port) {
    const idler = new Idler();
    idler.connection = await Connection.open(port, null, 0, sessionTimeoutMs);
    idler.timer = setInterval(() => idler.connection.ping(), sessionTimeoutMs / 4);
    return idler;
  }

  stop() {
    clearInterval(this.timer);
    this.connection.drop();
  }
}

async function problemsOfReads(connection, count) {
  for (let i = 0; i < count; i += 1) {
    const started = performance.now();
    const node = await connection.getData('/ledger/w0');
    const tookMs = Math.round(performance.now() - started);
    if (node === null) return ['a node that was acknowledged can not be read'];
    if (tookMs > 2000) return [`a read took ${tookMs} ms`];
  }
  return [];
}

class Scenario {
  constructor(report, place, disk, load) {
    this.report = report;
    this.place = place;
    this.disk = disk;
    this.ledger = new Ledger(place.port, { writers: 4, ...load });
  }

  async prepare() {
    this.disk.fill(ballastMegabytes);
    await this.place.start();
    await this.ledger.prepare();
    this.reader = await Connection.open(this.place.port);
    this.idler = await Idler.open(this.place.port);
  }

  async fillsUp(name) {
    this.ledger.forgetRefusals();
    const before = this.ledger.ackedCount;
    await this.ledger.start({ stopAtRefusal: true });
    const isRefused = await waitFor(() => this.ledger.isRefusedByAll, patienceMs);
    const isSettled = await this.ledger.stop();
    const { ackedCount, refusalCodes } = this.ledger;
    const free = this.disk.freeMegabytes;
    const isHealthy = await problemsOfReads(this.reader, 20);
    this.report.check(`${name}: writes are refused with an error, reads go on`, [
      isRefused ? null : `no refusal after ${ackedCount - before} writes, ${free} MB free`,
      refusalCodes.some((code) => code !== -1) ? `codes ${refusalCodes}, want -1` : null,
      isSettled ? null : 'writes under way are not answered',
      ...isHealthy,
    ]);
    this.report.progress(`full after ${ackedCount - before} writes, ${free} MB free`);
  }

  async sessionsLive() {
    await pauseMs(fullMs);
    const { connection } = this.idler;
    const problems = connection.isClosed ? ['the session that pings was closed'] : [];
    if (problems.length === 0) problems.push(...(await problemsOfReads(connection, 5)));
    this.report.check(`a session that pings lives on a full disk for ${fullMs} ms`, problems);
  }

  async showsRefusal() {
    const isro = await fourLetterWord(this.place.port, 'isro');
    const mntr = await fourLetterWord(this.place.port, 'mntr');
    this.report.check('isro and mntr show that writes are refused', [
      isro === 'ro' ? null : `isro: ${isro}`,
      mntr.includes('zk_quoll_writes_refused\t1\n') ? null : 'zk_quoll_writes_refused is not 1',
    ]);
  }

  saysWhatToDo() {
    const line = this.place.log.split('\n').find((text) => /space/i.test(text));
    const isAdvice = /make (room|space)|free (some |disk )?space|delete|enlarge/i.test(line ?? '');
    const problem = line === undefined ? 'no line about space' : `no advice in: ${line}`;
    this.report.check('the log says what to do', [isAdvice ? null : problem]);
  }

  async comesBack(name) {
    this.disk.makeSpace();
    const started = performance.now();
    const isBack = await waitFor(async () => {
      const reply = await this.reader.set('/', 'x');
      return reply.err === 0;
    }, patienceMs);
    const tookMs = Math.round(performance.now() - started);
    this.ledger.forgetRefusals();
    const before = this.ledger.ackedCount;
    await this.ledger.start();
    await waitFor(() => this.ledger.ackedCount > before + 100, patienceMs);
    await this.ledger.stop();
    this.report.check(`${name}: writes come back when there is space`, [
      isBack ? null : 'they are still refused',
      this.ledger.refusedCount === 0 ? null : `${this.ledger.refusedCount} refused later`,
      this.ledger.ackedCount > before + 100 ? null : 'the writers get no answers',
    ]);
    this.report.progress(`writes came back after ${tookMs} ms`);
  }

  /** SIGKILL on a full disk, and a start on it. */
  async restartsFull() {
    this.disk.fill();
    await this.place.kill();
    this.idler.stop();
    const logged = this.place.log.length;
    await this.place.start({ wait: false });
    const isServing = await waitFor(async () => {
      this.reader = await Connection.open(this.place.port).catch(() => null);
      // On btrfs, a start and a session need space even if the reserve is used up. It must wait.
      const mayWait = this.disk.volume?.startsWith('btrfs') && this.reader === null;
      if (mayWait && this.place.log.includes('disk full', logged)) this.disk.makeSpace();
      return this.reader !== null;
    }, patienceMs);
    const exit = this.place.server.exit;
    const problems = isServing ? await problemsOfReads(this.reader, 5) : [`not serving (${exit})`];
    this.report.check('it starts and is read on a full disk after SIGKILL', problems);
    if (!isServing) {
      this.disk.makeSpace();
      await this.place.dispose(true);
      await this.place.start();
      this.reader = await Connection.open(this.place.port);
    }
  }

  async keepsAll(name) {
    await this.place.kill();
    await this.place.start();
    this.report.check(`${name}: nothing acknowledged is lost`, await this.ledger.problems());
    this.reader = await Connection.open(this.place.port);
  }

  async stopsInOrder() {
    this.disk.fill();
    this.place.server.kill('SIGTERM');
    const exit = await this.place.ended(patienceMs);
    this.report.check('SIGTERM ends it on a full disk', [
      exit === 'code 0' ? null : `it ended with ${exit}`,
    ]);
    this.disk.makeSpace();
    if (exit === null) await this.place.kill();
    await this.place.start();
    const problems = await this.ledger.problems();
    this.report.check('nothing acknowledged is lost after that', problems);
  }
}

async function runWith(report, { binary, volume }, name, settings, load = SMALL_VALUES) {
  const place = await Place.create(`full-${name.replaceAll(' ', '-')}`, binary, settings);
  const disk = new SmallDisk(place.dataDirectory, 96, volume);
  const why = disk.mount();
  if (why !== null) {
    report.miss('disk full', `mount of a tmpfs: ${why}`);
    return;
  }
  const scenario = new Scenario(report, place, disk, load);
  const failedBefore = report.failed;
  try {
    await scenario.prepare();
    await scenario.fillsUp(`${name}, first time`);
    await scenario.sessionsLive();
    scenario.saysWhatToDo();
    // Btrfs frees overwritten blocks with a delay, so the refusals may have ended by themselves.
    if (!volume?.startsWith('btrfs')) await scenario.showsRefusal();
    await scenario.comesBack(`${name}, first time`);
    disk.fill();
    await scenario.fillsUp(`${name}, second time`);
    await scenario.restartsFull();
    await scenario.comesBack(`${name}, after the restart`);
    await scenario.keepsAll(`${name}, after SIGKILL`);
    await scenario.stopsInOrder();
  } finally {
    scenario.idler?.stop();
    await place.dispose(true);
    disk.unmount();
    await place.dispose(report.failed > failedBefore);
  }
}

export async function run(report, parameters) {
  // With purging, the server would make space by itself.
  const keepAll = { 'quoll.purge': false };
  // Without a snapshot in between it is the log that meets the end of the disk.
  await runWith(report, parameters, 'log only', keepAll);
  await runWith(report, parameters, 'with snapshots', { ...keepAll, snapSizeLimitInKb: 4096 });
  if (parameters.volume !== undefined)
    await runWith(report, parameters, 'large values', keepAll, LARGE_VALUES);
}
