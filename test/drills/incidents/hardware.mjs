// Faulty disks and memory.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { CONFIG, DATA } from '../machine.mjs';
import { passes, printed } from '../site.mjs';

const STALLED = '/var/lib/stalled';

const preload = (name) => ({ NODE_OPTIONS: `--import=/mnt/project/test/lib/faults/${name}.mjs` });

export const drills = {
  async 'two-hung-disks'(site) {
    const [first, ...others] = site.machines;
    for (const one of others)
      one.start([CONFIG], { ...preload('stalling'), QUOLL_TEST_STALL: STALLED });
    await site.form();
    await site.each((one) => one.run(`touch ${STALLED}`), others);
    await passes(() => assert.rejects(site.withClient(first, (zk) => zk.setData('/', ''))));
    await site.expectAlert('QuollDiskStalled');
    // If the leader's disk hangs, the ensemble can be left in an election.
    await site.expectAlert('QuollWritesStalled').catch(() => site.expectAlert('QuollNoLeader'));
    await site.expectFinding(first, 'no-writes', /^.*repair the disks.*\nCheck its volume/);
    await site.each((one) => one.run(`rm ${STALLED}`), others);
  },

  async 'repaired-corruption'(site) {
    const [first, second] = await site.form();
    await second.stop('SIGKILL');
    const directory = second.pathOf(`${DATA}/quoll/log`);
    const [segment] = readdirSync(directory)
      .filter((name) => name.endsWith('.qlog'))
      .sort();
    const bytes = readFileSync(`${directory}/${segment}`);
    bytes[bytes.indexOf(site.acknowledged[0])] ^= 1;
    writeFileSync(`${directory}/${segment}`, bytes);
    second.start();
    await site.write(second);
    const steps = await site.expectAlert('QuollCorruptionFound');
    await site.expectFinding(first, 'corrupt-data', /replace the disk/);
    await passes(() => second.run(printed(steps, /safe-to-stop/)));
    await second.loseDisk();
    second.start();
  },

  async 'digest-mismatch'(site) {
    const [first, second, faulty] = site.machines;
    faulty.start([CONFIG], preload('memory'));
    await site.form();
    await second.stop();
    await site.write(first);
    await site.withClient(faulty, (zk) => zk.create('/flip-this-name'));
    faulty.server.kill('SIGUSR2');
    await passes(() => assert.match(faulty.log, /flipped/));
    await site.write(first);
    // Digests are compared every 128 slots, and then writes stop.
    const writeUntilBlocked = async (zk) => {
      await zk.delete('/flip-this-name');
      for (let i = 0; i < 1_000; i++) await zk.setData('/', '', { timeoutMs: 10_000 });
    };
    await assert.rejects(site.withClient(first, writeUntilBlocked));
    await site.expectAlert('QuollDigestMismatch');
    await site.expectFinding(first, 'digest-mismatch', /^Start the missing servers/);
    second.start();
    assert.match(await faulty.refusal(), /diverged/);
    await site.write(first);
    await faulty.run(`mv ${DATA}/quoll ${DATA}/diverged`);
    faulty.start();
  },
};
