// The disk of one server is full, of a follower or of the leader. The clients of the others go on,
// its own as well or they go there, and with space it takes part again.
import { SmallDisk } from '../../disk/lib/small-disk.mjs';
import { eventually } from '../../lib/waiting.mjs';
import { Connection } from '../../lib/wire.mjs';
import { dialOne } from '../lib/dial.mjs';
import { withCrowd } from '../lib/scenario.mjs';

/** By then all that was laid out ahead has been written full, too. */
const megabytesOnFull = 24;
const bulkBytes = 65_536;

/** Large enough for everything that a scenario writes: only the ballast fills it. */
const diskMegabytes = 400;

class Disks {
  #disks = new Map();

  /** A disk for each server of `ensemble`; throws if there can be none. */
  mount(ensemble) {
    for (const member of ensemble.members.values()) {
      const disk = new SmallDisk(member.dataDirectory, diskMegabytes);
      const why = disk.mount();
      if (why !== null) throw new Error(`mount of a tmpfs: ${why}`);
      this.#disks.set(member.id, disk);
      ensemble.configure(member);
    }
  }

  of(id) {
    return this.#disks.get(id);
  }

  unmount() {
    for (const disk of this.#disks.values()) disk.unmount();
  }
}

/**
 * Whoever is connected to the full server may write as long as it can follow, because the others
 * have room. Once it can't, what it shows is ever older: its clients are sent to the others.
 */
async function isCaredFor(client, id) {
  const write = { kind: 'create', path: `/written-on-full-${id}`, data: 'x', flags: 0 };
  const reply = await client.write(write).catch(() => null);
  return client.isClosed || reply?.err === 0;
}

/** The usual writes are so small that they would take minutes. */
async function writeBulk(ensemble, id) {
  const client = await dialOne(ensemble, id);
  const write = { kind: 'set', path: '/', data: 'x'.repeat(bulkBytes), version: -1 };
  for (let bytes = 0; bytes < megabytesOnFull * 1_048_576; bytes += bulkBytes) {
    const { err } = await client.write(write);
    if (err !== 0) throw new Error(`server ${id} refuses a write with code ${err}`);
  }
  await client.closeSession();
}

async function fill({ ensemble, report, crowd }, disk, id) {
  const client = await Connection.open(ensemble.port(id));
  await disk.fillWithoutBlocking();
  const isLogged = () => /disk full/.test(ensemble.member(id).log);
  await crowd.pace.fullDuring(eventually('its log says so', isLogged, 90_000, 200));
  await eventually('its clients write, or are sent on', () => isCaredFor(client, id), 15_000);
  await writeBulk(
    ensemble,
    ensemble.ids.find((other) => other !== id),
  );
  const node = await client.getData('/load').catch(() => null);
  const isServed = node !== null || client.isClosed;
  report.check(`server ${id} can be read meanwhile, or sends its clients on`, [
    isServed ? null : 'no answer',
  ]);
  client.drop();
}

/** A server counts as full until it has noticed the space, and writes need a quorum with space. */
async function makeSpace(ensemble, disk, id) {
  await disk.makeSpace();
  await eventually('it notices the space', () => {
    const { log } = ensemble.member(id);
    return log.lastIndexOf('disk space available:') > log.lastIndexOf('free disk space');
  });
  const client = await dialOne(ensemble, id);
  await client.sync();
  await client.closeSession();
}

async function runFor(context, kind) {
  const disks = new Disks();
  let victim = 0;
  const options = {
    // A tmpfs keeps no history by default.
    settings: { preAllocSize: 1024, 'quoll.undoBytes': '40m' },
    cleanUp: () => disks.unmount(),
    prepare: (ensemble) => disks.mount(ensemble),
    homes: async (ensemble) => {
      const leader = await ensemble.leader();
      const others = ensemble.ids.filter((id) => id !== leader);
      victim = kind === 'leader' ? leader : context.random.pick(others);
      return ensemble.ids.filter((id) => id !== victim);
    },
  };
  await withCrowd(context, `disk-full-${kind}`, options, async (scenario) => {
    const { ensemble } = scenario;
    const untouched = ensemble.ids.filter((id) => id !== victim);
    await scenario.fault(`the disk of ${kind} ${victim} is full`, {
      strike: () => fill(scenario, disks.of(victim), victim),
      mend: () => makeSpace(ensemble, disks.of(victim), victim),
      untouched,
    });
    scenario.reportGaps(`full disk of ${kind}`);
    const [other] = untouched;
    await scenario.fault(`SIGKILL of ${other}: ${victim} is needed again`, {
      strike: () => ensemble.kill(other),
      mend: () => ensemble.start(other),
      untouched: untouched.filter((id) => id !== other),
    });
  });
}

export async function run(context) {
  await runFor(context, 'follower');
  await runFor(context, 'leader');
}
