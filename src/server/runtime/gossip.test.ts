import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { TestEnsemble } from '../../../test/kit/ensemble.test-helper.ts';
import { freePort, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { Err } from '../../common/protocol/constants.ts';

const ends: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

async function ensembleOf(...args: Parameters<typeof TestEnsemble.start>): Promise<TestEnsemble> {
  const ensemble = await TestEnsemble.start(...args);
  ends.push(() => ensemble.end());
  return ensemble;
}

async function alone(...lines: string[]): Promise<TestRun> {
  const run = await TestRun.start(['4lw.commands.whitelist=*', ...lines]);
  ends.push(() => run.end());
  return run;
}

function keyFile(): string {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-keys-'));
  ends.push(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'gossip.keys');
  writeFileSync(path, newKey());
  return path;
}

const newKey = (): string => `${randomBytes(32).toString('base64')}\n`;

/** The status and server id of each member that a server knows, such as `alive 1`. */
async function known(run: TestRun): Promise<string[]> {
  const [, ...lines] = (await run.word('mbrs')).trimEnd().split('\n');
  return lines.map((line) => {
    const [status, , server, , , , incarnation] = line.split('\t');
    return `${status} ${server}/${incarnation}`;
  });
}

async function untilKnown(ensemble: TestEnsemble, id: number, all: string[]): Promise<void> {
  let last: string[] = [];
  await until(async () => {
    last = await known(ensemble.run(id));
    return all.every((one, i) => last[i] === one) && last.length === all.length;
  }).catch(() => expect(last).toEqual(all));
}

const UNENCRYPTED =
  'peer traffic is not encrypted or authenticated: any host that reaches the peer ports can join; set gossip.keyFile, or require sslQuorum or quorum.auth';
const ALL = ['alive 1/1', 'alive 2/1', 'alive 3/1'];

describe('servers of an ensemble', () => {
  it('do not warn of unencrypted traffic on loopback', async () => {
    expect((await ensembleOf()).run(1).said.count(UNENCRYPTED)).toBe(0);
  });

  it('find a voter at an unlisted address, which serves clients but forms no quorum', async () => {
    const ensemble = await ensembleOf();
    await untilKnown(ensemble, 1, ALL);
    await ensemble.stopServer(3);
    await ensemble.startMoved(3);
    await ensemble.run(3).server.serving();
    const client = await ensemble.run(3).client();
    expect(await client.create('/moved')).toBe(Err.ok);
    await ensemble.stopServer(2);
    await expect
      .poll(() => ensemble.run(1).word('srvr'), { timeout: 60_000 })
      .toContain('not currently serving');
  });

  it('find each other by their files after all have moved at once', async () => {
    const ensemble = await ensembleOf();
    await ensemble.moveAll();
    await ensemble.leader();
    await untilKnown(ensemble, 1, ['alive 1/2', 'alive 2/2', 'alive 3/2']);
  });

  it('find each other after a move without gossip too', async () => {
    const ensemble = await ensembleOf(['gossip.enabled=false']);
    await ensemble.moveAll();
    await ensemble.leader();
    await ensemble.run(1).server.serving();
    const client = await ensemble.run(1).client();
    expect(await client.create('/moved')).toBe(Err.ok);
  });

  it('know each other, and notice departures and returns', async () => {
    const ensemble = await ensembleOf();
    for (const id of ensemble.ids) await untilKnown(ensemble, id, ALL);
    await ensemble.stopServer(2);
    for (const id of [1, 3]) {
      await untilKnown(ensemble, id, ['alive 1/1', 'alive 3/1', 'left 2/1']);
    }
    await ensemble.startServer(2);
    for (const id of ensemble.ids) {
      await untilKnown(ensemble, id, ['alive 1/1', 'alive 2/2', 'alive 3/1']);
    }
    expect(await ensemble.run(1).figure('gossip_members_alive')).toBe(3);
    const leader = (await ensemble.run(1).word('mbrs'))
      .split('\n')
      .find((line) => /\tleader\t/.test(line));
    expect(leader?.split('\t')[2]).toBe(String(await ensemble.leader()));
  });

  it('replicate writes with gossip.enabled=false', async () => {
    const ensemble = await ensembleOf(['gossip.enabled=false']);
    expect(await ensemble.run(1).word('mbrs')).toBe('This server takes no part in gossip.\n');
    expect(await (await ensemble.run(1).client()).create('/a')).toBe(0);
  });

  it('exclude a server with a different key until it has theirs', async () => {
    const [ours, theirs] = [keyFile(), keyFile()];
    writeFileSync(theirs, readFileSync(ours));
    const linesOf = (id: number) => [`gossip.keyFile=${escapePath(id === 3 ? theirs : ours)}`];
    const ensemble = await ensembleOf([], { linesOf });
    for (const id of ensemble.ids) await untilKnown(ensemble, id, ALL);
    const [first, third] = [ensemble.run(1), ensemble.run(3)];
    writeFileSync(theirs, newKey());
    await third.server.reload();
    await until(async () => (await first.figure('gossip_dropped_packets_wrong_key')) > 0);
    await third.said.times(1, 'no leader: writes are blocked until one is elected');
    const refused = 'rejected connection: peer has a different gossip.keyFile';
    await until(() => [1, 2].some((id) => ensemble.run(id).said.count(refused) > 0));
    expect(await (await first.client()).create('/a')).toBe(0);
    const [key, otherKey] = [newKey(), newKey()];
    for (const path of [ours, theirs]) writeFileSync(path, `${key}${otherKey}`);
    for (const id of ensemble.ids) await ensemble.run(id).server.reload();
    await until(async () => (await known(first)).every((one) => one.startsWith('alive')));
    await until(async () => (await third.word('isro')) === 'rw');
    expect(await (await third.client()).create('/b')).toBe(0);
  });

  it('replicate with a cluster key when gossip is disabled', async () => {
    const ensemble = await ensembleOf([
      `gossip.keyFile=${escapePath(keyFile())}`,
      'gossip.enabled=false',
    ]);
    for (const id of ensemble.ids) {
      expect(await (await ensemble.run(id).client()).create(`/${id}`)).toBe(0);
    }
  });

  it('keep writing while a gossip port is taken, which its server logs', async () => {
    const taken = createSocket('udp4');
    ends.push(() => new Promise((resolve) => taken.close(() => resolve())));
    const ensemble = await ensembleOf();
    await untilKnown(ensemble, 1, ALL);
    const port = Number(
      (/server\.2=[^:]+:\d+:(\d+)/.exec(await ensemble.run(1).word('conf')) ?? [])[1],
    );
    await ensemble.stopServer(2);
    await new Promise<void>((resolve) => taken.bind(port, '127.0.0.1', resolve));
    await ensemble.startServer(2);
    const run = ensemble.run(2);
    await run.said.times(1, 'gossip: failed; restarting in 10 seconds');
    expect(await run.word('mbrs')).toBe('Gossip has not begun.\n');
    await run.server.serving();
    expect(await (await run.client()).create('/a')).toBe(0);
  });
});

describe('a standalone server', () => {
  it('does not gossip without gossip.port', async () => {
    expect(await (await alone()).word('mbrs')).toBe('This server takes no part in gossip.\n');
  });

  it('listens at gossip.address and gossip.port', async () => {
    const port = await freePort();
    const run = await alone(`gossip.port=${port}`, 'gossip.address=localhost');
    await expect.poll(() => run.word('mbrs')).toContain(`\tlocalhost:${port}\t`);
    expect(await known(run)).toEqual(['alive 1/1']);
    expect(run.said.count(UNENCRYPTED)).toBe(0);
  });

  it('gossips beyond loopback only with gossip.insecure', async () => {
    const port = await freePort();
    const lines = [`gossip.port=${port}`, 'gossip.address=0.0.0.0'];
    await expect(alone(...lines)).rejects.toThrow('gossip.insecure=true');
    const run = await alone(...lines, 'gossip.insecure=true');
    await expect.poll(() => known(run)).toEqual(['alive 1/1']);
    expect(run.said.count(UNENCRYPTED)).toBe(1);
  });
});
