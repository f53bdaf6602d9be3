// Incidents in which the remedy, or a tempting wrong one, can lose acknowledged writes.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { eventually } from '../../lib/waiting.mjs';
import { CONFIG, DATA } from '../machine.mjs';
import { passes, printed } from '../site.mjs';

/** Writes the production file without its server lines and without `also`. */
async function standaloneFile(machine, also = []) {
  const keys = ['server', 'sslQuorum', 'ssl.quorum', 'gossip', ...also].join('|');
  await machine.run(`grep -Ev '^(${keys})' ${CONFIG} > /etc/quoll/alone.cfg`);
  return '/etc/quoll/alone.cfg';
}

/** Server 1 is down while the others write, upload, and then lose their disks. */
async function loseMajorityAfterWrites(site) {
  const [survivor, ...lost] = await site.form();
  await survivor.stop();
  for (const one of lost) await site.write(one);
  await site.awaitArchive(survivor);
  await site.each((one) => one.loseDisk(), lost);
  return survivor;
}

async function expectRefusal(machine, command, pattern) {
  const { code, text } = await machine.attempt(command);
  assert.equal(code, 1, text);
  assert.match(text, pattern);
  return text;
}

/** Writes values that soon need a new log segment, until a write fails. */
function writeUntilFailure(site, machine) {
  const write = async (zk) => {
    for (;;) {
      const path = `/write-${++site.writes}-`;
      await zk.create(path, Buffer.alloc(20_000), { timeoutMs: 10_000 });
      site.acknowledged.push(path);
    }
  };
  return site.withClient(machine, write).catch(() => {});
}

export const drills = {
  async 'majority-lost'(site) {
    const [first, second, survivor] = await site.form();
    await site.each((one) => one.loseDisk(), [first, second]);
    site.start();
    await site.expectAlert('QuollNoLeader');
    const status = await site.expectFinding(survivor, 'no-quorum', /quoll recover/);
    const report = await passes(() => survivor.run(printed(status, /recover --config/), 'yes\n'));
    assert.match(report, /The archive has no later write/);
  },

  async 'archive-ahead'(site) {
    const survivor = await loseMajorityAfterWrites(site);
    const ahead = /The archive has \d+ later writes/;
    await expectRefusal(survivor, `quoll recover --into /var/lib/new --config ${CONFIG}`, ahead);
    await survivor.run('test ! -e /var/lib/new');
    site.start();
    await site.expectAlert('QuollUnavailable');
    const status = await site.expectFinding(survivor, 'no-quorum', /quoll recover/);
    const recover = printed(status, /recover --config/);
    const steps = await passes(() => expectRefusal(survivor, `${recover} --yes`, ahead));
    await survivor.run(`${recover} --accept-loss --dry-run`);
    await survivor.run(printed(steps, /restore .*--dry-run/));
    await site.each((one) => one.stop());
    await survivor.run(printed(steps, /^mv/));
    await survivor.run(printed(steps, /restore .*--into/));
    site.start();
  },

  async 'all-disks-lost'(site) {
    const [first] = await site.form();
    await site.awaitArchive(first);
    await site.each((one) => one.loseDisk());
    site.start();
    await site.expectAlert('QuollUnavailable');
    await site.expectFinding(first, 'awaiting-archive');
    const steps = await first.run(`quoll explain awaiting-archive --config ${CONFIG}`);
    const [, id] = /History +(\w+)/.exec(await first.run(printed(steps, /archive list/)));
    await site.each((one) => one.stop());
    await site.each((one) => one.run(printed(steps, /restore --history/).replace('ID', id)));
    site.start();
  },

  async 'directories-deleted'(site) {
    const [first] = await site.form();
    const writing = site.each((one) => writeUntilFailure(site, one));
    await eventually('the servers are busy', () => site.acknowledged.length > 20);
    // As in the purge of a package, the user goes too. A new file can make `rm` fail.
    const purge = `until rm -rf ${DATA}; do :; done; sed -i /^quoll/d /etc/passwd /etc/group`;
    await site.each((one) => one.run(purge));
    await site.expectAlert('QuollNeedsAttention');
    await site.expectAlert('QuollDataDirectoryLost');
    const backup = await first.attempt(`quoll backup /mnt/backup/b.qsnap --config ${CONFIG}`);
    const statusCommand = printed(backup.text, /status/);
    const adviceOfAll = (pattern) =>
      passes(async () => {
        const { text } = await first.attempt(statusCommand);
        assert.match(text, /^error: .*\n {2}Do not stop or restart any server/m);
        assert.doesNotMatch(text, /quoll\s+recover/);
        return site.machines.map(({ id }) => {
          // Servers with the same finding share a line.
          const finding = new RegExp(`servers? (\\d, )*${id}[, ].*${pattern}.*\n.*`);
          const [own] = finding.exec(text) ?? assert.fail(text);
          return own;
        });
      });
    const unsaved = await adviceOfAll('not saved yet');
    await site.each(async (one, index) => {
      const command = printed(unsaved[index], /^install/);
      assert.match(one.log, /Do not stop or restart any server/);
      const tls = 'QUOLL_TLS_CA=/etc/quoll/ca.pem QUOLL_TLS_CERT=/etc/quoll/server.pem';
      // A liveness probe must pass.
      await one.run(`${tls} QUOLL_TLS_SERVER_NAME=${one.name} quoll zkserver-status ${CONFIG}`);
      await one.run(command);
    });
    await writing;
    const saved = await adviceOfAll('is saved in');
    const copies = await site.each(async (one, index) => {
      const [, zxid, file] = /zxid (\w+) is saved in (\S+)\)/.exec(saved[index]);
      assert.ok(one.log.includes(file));
      await one.run(`cp ${file} /mnt/backup/${one.name}`);
      return { zxid: Number(zxid), file: `/mnt/backup/${one.name}` };
    });
    const [newest] = copies.sort((a, b) => b.zxid - a.zxid);
    await site.each((one) => one.stop());
    await site.each(async (one, index) => {
      await one.run(`mv ${DATA}/quoll /var/lib/old`);
      await one.run(printed(saved[index], /restore FILE/).replace('FILE', newest.file));
      await one.run(printed(saved[index], /^echo/));
    });
    site.start();
  },

  async 'wrong-cluster-key'(site) {
    const [odd, second] = await site.form();
    await odd.stop();
    await odd.run('head -c 32 /dev/zero | base64 > /etc/quoll/gossip.keys');
    odd.start();
    await site.write(second);
    await site.expectAlert('QuollNotServing');
    assert.doesNotMatch(await site.expectFinding(odd, 'cluster-key-mismatch'), /quoll\s+recover/);
    await expectRefusal(odd, `quoll recover --yes --config ${CONFIG}`, /credentials do not match/);
    await site.onWorkstation('scp gossip.keys zk1:/etc/quoll/');
  },

  async 'mistaken-recovery'(site) {
    const [first, second] = await site.form();
    await first.stop();
    await first.run(`quoll recover --into /var/lib/new --config ${CONFIG}`);
    await first.run(`mv ${DATA}/quoll ${DATA}/old; mv /var/lib/new/quoll ${DATA}/`);
    await site.write(second);
    first.start();
    await site.expectAlert('QuollReplacedEnsembleRunning');
    const status = await site.expectFinding(first, 'contested-ensemble');
    await first.run(printed(status, /resolve --keep old/), 'yes\n');
  },

  async 'ran-standalone'(site) {
    const { machines } = site;
    await site.each(async (one) => {
      const file = await standaloneFile(one, ['quoll.archive']);
      one.start([file]);
      await one.run(`quoll wait --config ${file} --timeout 3m`);
    });
    await site.write(machines[1]);
    await site.each((one) => one.restart());
  },

  async 'corrupt-standalone-log'(site) {
    const [first] = site.machines;
    const file = await standaloneFile(first);
    first.start([file]);
    await site.write(first);
    const path = await site.write(first);
    await site.awaitArchive(first);
    await first.stop('SIGKILL');
    // Without a snapshot, the server needs every entry of its log.
    await first.run(`rm -f ${DATA}/quoll/snapshots/*`);
    const log = first.pathOf(`${DATA}/quoll/log`);
    const segment = `${log}/${readdirSync(log).find((name) => name.endsWith('.qlog'))}`;
    const bytes = readFileSync(segment);
    bytes[bytes.indexOf(path)] ^= 1;
    writeFileSync(segment, bytes);
    first.start([file]);
    const error = await first.refusal();
    const intact = (await first.attempt(printed(error, /quoll log/))).stdout;
    const dryRun = printed(error, /restore SOURCE/).replace('SOURCE', `--config ${file}`);
    const zxidIn = (text) => Number(/0x[\da-f]+/.exec(text)[0]);
    assert.ok(zxidIn(await first.run(dryRun)) > zxidIn(intact.trim().split('\n').at(-1)));
    await first.run(`mv ${DATA}/quoll ${DATA}/corrupt; quoll restore --config ${file}`);
    site.start();
  },
};
