import { expect, it } from 'vitest';
import { utf8Encode } from '../../common/base/utf8.ts';
import type { Stream } from '../../common/io/network.ts';
import { connectRequest } from '../../server/port/server.test-helper.ts';
import { CLIENT_PORT } from '../config.ts';
import { Generations } from './lineage.test-helper.ts';

const ALL = [1, 2, 3];
const QUORUM_PORT = 2888;
const AHEAD = 'logs warn: connection rejected: the client has seen a later zxid';
const BEHIND = 'logs info: connection rejected: this server has not applied the last zxid';

/** Connects, sends these bytes, and waits for the server to close. Without bytes, it closes. */
function call(site: Generations, id: number, port: number, bytes?: Uint8Array): Promise<void> {
  const closed = new Promise<void>((resolve) => {
    const open = (stream: Stream) => {
      if (bytes === undefined) stream.end();
      else stream.write(bytes);
      return { onData: () => {}, onDrain: () => {}, onClose: resolve };
    };
    site.machine().network.connect({ host: `s${id}`, port }, open, () => resolve());
  });
  return site.settle(closed);
}

const zxidOf = (site: Generations, id: number) =>
  site.statuses.get(id)?.clients?.context.state.zxid ?? 0;
const leaderOf = (site: Generations) => site.statuses.get(1)?.ensemble?.leaderId() ?? 0;
const warnings = (site: Generations) =>
  site.said.filter((line) => /logs (warn|error): .*(connection|rejected)/.test(line));

it('each member warns of a client that is ahead of the ensemble, and has a note until it stops', async () => {
  const site = await Generations.serving();
  const request = connectRequest({ lastZxidSeen: zxidOf(site, 1) + 2 ** 32 });
  for (const id of [...ALL, ...ALL]) await call(site, id, CLIENT_PORT, request);
  await site.wait(1);
  // Each call comes from another address.
  for (const id of ALL) expect(site.count(`s${id} ${AHEAD}`)).toBe(2);
  for (const id of ALL) expect(site.reasons(id)).toEqual(['client-ahead']);
  await site.wait(120);
  for (const id of ALL) expect(site.reasons(id)).toEqual([]);
});

it('a member that is only behind the others does not warn', async () => {
  const site = await Generations.serving();
  const leader = leaderOf(site);
  const behind = (leader % 3) + 1;
  const others = ALL.filter((id) => id !== behind).map((id) => `s${id}`);
  site.network.links.split([`s${behind}`], others);
  await site.create(leader, '/later');
  await call(site, behind, CLIENT_PORT, connectRequest({ lastZxidSeen: zxidOf(site, leader) }));
  expect(site.count(`s${behind} ${BEHIND}`)).toBe(1);
  site.network.links.heal();
  expect(await site.names(behind)).toEqual(['data later']);
  expect(site.reasons(behind)).not.toContain('client-ahead');
  expect(warnings(site)).toEqual([]);
});

it('restarts with clients and health checks make no warning, and few lines', async () => {
  const site = await Generations.serving();
  for (const id of ALL) await site.settle(site.client(id).exists('/data'));
  for (const id of ALL) {
    site.kill(id);
    await site.wait(1);
    site.run([id]);
    for (const port of [CLIENT_PORT, QUORUM_PORT]) await call(site, id, port);
    await site.names(...ALL);
  }
  expect(warnings(site)).toEqual([]);
  expect(site.count('connection rejected') + site.count('connection closed')).toBeLessThan(20);
});

it('logs another protocol on the quorum port, a silent caller there, and a refused word', async () => {
  const site = await Generations.serving(1, 3, ['4lw.commands.whitelist=srvr']);
  await call(site, 1, QUORUM_PORT, utf8Encode('GET / HTTP/1.1\r\n\r\n'));
  await call(site, 1, QUORUM_PORT, Uint8Array.of(0));
  await call(site, 1, CLIENT_PORT, utf8Encode('envi'));
  expect(
    site.said.filter((line) => /s1 logs info: (peer connection|four-letter)/.test(line)),
  ).toEqual([
    expect.stringMatching(/does not speak the peer protocol.*from/),
    expect.stringMatching(/did not identify itself.*from/),
    expect.stringMatching(/word refused.*from.*envi/),
  ]);
});
