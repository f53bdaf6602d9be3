// Servers without credentials beyond loopback, of which some run the previous release.
// Usage, as root: node test/release/unlisted.mjs
import '../lib/faults/private-network.mjs';
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { connect, digestAcl } from '../../dist/client.js';
import { runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const VOTERS = [1, 2, 3];
const ACL = digestAcl({ user: 'alice', password: 'secret' });

async function protect(ensemble, secret) {
  const zk = await connect(VOTERS.map((id) => ensemble.member(id).address).join());
  await zk.create(`/${secret}`, secret, { acl: ACL }).finally(() => zk.close());
}

function hasOnDisk({ dataDirectory }, secret) {
  return spawnSync('grep', ['-rqa', secret, dataDirectory]).status === 0;
}

async function restart(ensemble, id, kind) {
  await ensemble.kill(id, 'SIGTERM');
  await ensemble.start(id, { kind });
}

test('with gossip.insecure, an observer follows through an upgrade and back', async (t) => {
  const settings = { 'gossip.insecure': true };
  const options = { size: 3, joined: 1, kind: 'released', network: {}, settings };
  const ensemble = await Ensemble.create('insecure-released', options);
  t.after(() => ensemble.stopAll());
  await ensemble.startAll();
  for (const kind of ['quoll', 'released']) {
    for (const id of [...VOTERS, 4]) {
      await restart(ensemble, id, kind);
      const secret = `secret-${kind}-${id}`;
      await protect(ensemble, secret);
      await eventually('the observer has it', () => hasOnDisk(ensemble.member(4), secret), 60_000);
    }
  }
});

test('released and upgraded newcomers get nothing until the voters list them', async (t) => {
  const settingsOf = ({ id }) => (VOTERS.includes(id) ? {} : { 'gossip.insecure': true });
  const ensemble = await Ensemble.create('unlisted-released', { size: 3, network: {}, settingsOf });
  t.after(() => ensemble.stopAll());
  await ensemble.startAll();
  await protect(ensemble, 'hunter2');

  const newcomers = [await ensemble.addMember(4), await ensemble.addMember(5)];
  const observer = await ensemble.addMember(6, 'joined');
  for (const member of newcomers) ensemble.configure(member);
  ensemble.configure(observer, VOTERS);
  await ensemble.startAll([4, 6], { kind: 'released', wait: false });
  await ensemble.start(5, { wait: false });
  const logs = (member, text) => eventually(text, () => member.log.includes(text), 60_000);
  for (const member of newcomers) await logs(member, 'the caller is not listed');
  await logs(observer, 'dynamic observers are not accepted');
  for (const { id } of newcomers) assert.equal(await ensemble.ask(id, 'ruok'), 'imok');

  const statusAt = async (id) =>
    (await runQuoll(['status', '--server', ensemble.member(id).address])).stdout.replace(
      /\s+/g,
      ' ',
    );
  const reports = (id, pattern) =>
    eventually(`${pattern}`, async () => pattern.test(await statusAt(id)), 60_000, 500);
  await reports(1, /does not list.*servers 4, 5/);
  await reports(5, /they do not list it.*Add its server line/);
  for (const member of [...newcomers, observer]) assert.equal(hasOnDisk(member, 'hunter2'), false);

  // The newcomers have gossip.insecure, so they would pass the data on to the observer.
  await ensemble.kill(observer.id);

  // The manual's steps: the files first, and then a rolling restart.
  for (const id of VOTERS) ensemble.configure(ensemble.member(id));
  for (const { id } of newcomers)
    await eventually(`server ${id} serves`, () => ensemble.roleOf(id), 60_000);
  for (const id of VOTERS) await restart(ensemble, id, 'quoll');
  await reports(1, /survives 2 more voter failures/);
  for (const member of newcomers) assert.equal(hasOnDisk(member, 'hunter2'), true);
});
