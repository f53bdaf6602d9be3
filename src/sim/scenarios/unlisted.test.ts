import { describe, expect, it, vi } from 'vitest';
import { silentLogger } from '../../common/io/logger.ts';
import { type BootstrapSummary, decodeSummary } from '../../server/cluster/bootstrap/summary.ts';
import { FrameType } from '../../server/cluster/transport/frames.ts';
import { Purpose } from '../../server/cluster/transport/hello.ts';
import { PeerRpcClient } from '../../server/cluster/transport/peer-rpc-client.ts';
import { peerTime } from '../../server/cluster/transport/peer-timeouts.test-helper.ts';
import { joinRefusalIn } from '../../server/cluster/transport/refusals.ts';
import { sample } from '../../server/datadir/zookeeper/reader.test-helper.ts';
import { EventLoopTurn } from '../../server/replica/turn.ts';
import { KEY_FILE, KEY_LINES, serverLine } from '../config.ts';
import { Migration } from './migration.test-helper.ts';
import { FIVE, INSECURE, JOIN, KeylessEnsemble, linesOf, THREE } from './unlisted.test-helper.ts';

const SECRET = 'hunter2';
const KEY = `gossip.keyFile=${KEY_FILE}`;
const CALLERS = {
  unlisted: { serverId: 9, line: serverLine(9, 'participant') },
  observer: { serverId: 1_000, line: '' },
};

/** Sends one hello to server 1 from another machine. */
function call(site: Migration, hello: object) {
  const { network, clock } = site.machine();
  const time = peerTime(() => clock.monotonicMs());
  const { checksums } = site.platform;
  const io = { network, checksums, turn: new EventLoopTurn(clock), logger: silentLogger, ...time };
  const id = new Uint8Array(16).fill(9);
  const { clusterId } = site.statuses.get(1).clients.storage.identity;
  const whole = { clusterId, identity: id, process: id, toServerId: 1, ...hello };
  const question = { replyType: FrameType.bootstrap, decode: decodeSummary, isLong: true };
  const asked = new PeerRpcClient(io, clock).ask<BootstrapSummary>(
    { host: 's1', port: 2888 },
    { ...question, hello: whole },
  );
  return site.settle(asked);
}

describe('every purpose of a connection', () => {
  /** Their answers have no znode or session. A new purpose must be refused, or go here. */
  const WITHOUT_DATA = [
    'bootstrap',
    'joining',
    'probe',
    'lineage',
    'lineageNews',
    'gossipKeys',
    'transfer',
    'voterReport',
    'handshakeCheck',
    'credentialsChanged',
    'handBack',
    'handBackReports',
  ];
  const WITH_DATA = Object.keys(Purpose).filter((name) => !WITHOUT_DATA.includes(name));

  async function refusedPurposes(site: KeylessEnsemble, caller: object): Promise<string[]> {
    const refused: string[] = [];
    for (const [name, purpose] of Object.entries(Purpose)) {
      const answer = await call(site, { ...caller, purpose });
      const reason = answer.kind === 'refused' ? answer.reason : '';
      if (joinRefusalIn(reason) !== null || reason.includes('cannot open a consensus'))
        refused.push(name);
    }
    return refused;
  }

  it('that carries data is refused to an observer, and on a protected tree to all', async () => {
    const site = await KeylessEnsemble.formed();
    expect(await refusedPurposes(site, CALLERS.observer)).toEqual(WITH_DATA);
    expect(await refusedPurposes(site, CALLERS.unlisted)).toEqual(['observing']);
    await site.protect(SECRET);
    expect(await refusedPurposes(site, CALLERS.observer)).toEqual(WITH_DATA);
    expect(await refusedPurposes(site, CALLERS.unlisted)).toEqual(WITH_DATA);
  });

  it('passes with gossip.insecure', async () => {
    const site = await KeylessEnsemble.formed([INSECURE]);
    await site.protect(SECRET);
    expect(await refusedPurposes(site, CALLERS.observer)).toEqual(['messages']);
    expect(await refusedPurposes(site, CALLERS.unlisted)).toEqual([]);
  });

  it('tells a server of another ensemble that it is one', async () => {
    const site = await KeylessEnsemble.formed();
    await site.protect(SECRET);
    const clusterId = new Uint8Array(16).fill(7);
    const answer = await call(site, { ...CALLERS.unlisted, purpose: Purpose.messages, clusterId });
    expect(answer).toMatchObject({ reason: expect.stringContaining('another ensemble') });
    expect(site.reasons(1)).not.toContain('refuses-unlisted');
  });

  it("leaves a take-over's transactions out of the answer to a bootstrap", async () => {
    const migration = new Migration({ lines: ['quoll.takeOver=preload'] });
    await migration.install(...THREE.map(() => sample().files()));
    await migration.cutOver();
    await migration.children('/');
    const handoffFor = async (caller: object) =>
      (await call(migration, { ...caller, purpose: Purpose.bootstrap })).reply.ensemble.handoff;
    expect(await handoffFor({ serverId: 2, line: '' })).not.toBeNull();
    expect(await handoffFor(CALLERS.observer)).toBeNull();
  });
});

describe('a dynamic observer without credentials', () => {
  it('gets nothing, says why, and joins when the voters allow it', async () => {
    const site = await KeylessEnsemble.formed();
    await site.create(1, '/public');
    site.startWith(4, [...JOIN, INSECURE]);
    await site.wait(12);
    expect(site.hasOnDisk(4, 'public')).toBe(false);
    expect(site.reasons(4)).toEqual(['observer-refused']);
    const { findings } = await site.commands.status();
    expect(findings.map(({ reason, code }) => reason ?? code)).toEqual([
      'observer-refused',
      ...THREE.map(() => 'refuses-observers'),
    ]);
    for (const { advice } of findings) expect(advice).toContain(INSECURE);
    await site.roll(THREE, [INSECURE, ...linesOf(THREE)]);
    expect(await site.names(4)).toEqual(['public']);
    expect(site.reasons(4)).toEqual([]);
  });

  it('gets nothing by gossip, although it has the log so far', async () => {
    const site = await KeylessEnsemble.formed([INSECURE]);
    site.startWith(4, [...JOIN, INSECURE]);
    await site.names(4);
    await site.roll(THREE, linesOf(THREE));
    await site.wait(10);
    await site.protect(SECRET);
    await site.wait(12);
    expect(site.logOf(1)).toContain('dynamic observers are not accepted');
    expect([site.hasOnDisk(1, SECRET), site.hasOnDisk(4, SECRET)]).toEqual([true, false]);
  });

  it('follows through the only voter that allows it', async () => {
    const site = await KeylessEnsemble.formed();
    await site.roll([2], [INSECURE, ...linesOf(THREE)]);
    site.startWith(4, [...JOIN, INSECURE]);
    await site.names(4);
    await site.wait(10);
    await site.protect(SECRET);
    await site.until(() => site.hasOnDisk(4, SECRET), 2);
  });

  it.each([
    ['first', `plain\n${KEY_LINES}`],
    ['last', `${KEY_LINES}plain\n`],
  ])('gets nothing while "plain" is %s in the key file', async (_, keys) => {
    const site = await KeylessEnsemble.formed([INSECURE]);
    site.startWith(4, [...JOIN, INSECURE]);
    await site.names(4);
    for (const id of THREE) {
      site.server(id).disk.machineFiles = new Map([[KEY_FILE, Buffer.from(keys)]]);
      site.startWith(id, [KEY, ...linesOf(THREE)]);
    }
    await site.wait(10);
    await site.protect(SECRET);
    await site.wait(12);
    expect(site.hasOnDisk(4, SECRET)).toBe(false);
    expect(site.reasons(4)).toContain('observer-refused');
  });
});

describe('a server that only its own file lists', () => {
  const ownFile = linesOf([...THREE, 4]);

  it.each([
    ['an open tree', [], false],
    ['skipACL', ['skipACL=yes'], true],
    ['gossip.insecure', [INSECURE], true],
    ['a cluster key', [KEY], true],
  ])('follows with %s', async (_, lines, isProtected) => {
    const site = await KeylessEnsemble.formed(lines);
    await (isProtected ? site.protect(SECRET) : site.create(1, `/${SECRET}`));
    site.startWith(4, [...lines, ...ownFile]);
    expect(await site.names(4)).toEqual([SECRET]);
  });

  it.each([
    ['a private znode', [], (site) => site.protect(SECRET)],
    ['a tenant policy', [], (site) => site.create(1, `/${SECRET}`).then(() => site.setPolicy())],
    ['a required login', ['enforce.auth.enabled=true', 'enforce.auth.schemes=digest'], () => {}],
  ])('waits and says why with %s', async (_, lines, protect) => {
    const site = await KeylessEnsemble.formed(lines);
    await protect(site);
    site.startWith(4, [INSECURE, ...ownFile]);
    await site.wait(20);
    expect(site.hasOnDisk(4, SECRET)).toBe(false);
    expect(site.reasons(4)[0]).toBe('not-listed');
    expect(site.logOf(4)).not.toMatch(/recover"|no leader for/);
    const { status, findings } = await site.commands.status();
    expect(status).toBe('healthy');
    expect(findings.map(({ code }) => code)).toEqual(THREE.map(() => 'refuses-unlisted'));
    expect(findings[0]?.message).toContain('servers 4');
    const own = await site.commands.status(4);
    expect(own.findings.map(({ advice }) => advice).join()).toContain('Add its server line');
  });

  it('is disconnected when the tree becomes protected, until that ends', async () => {
    const site = await KeylessEnsemble.formed();
    site.startWith(4, ownFile);
    await site.names(4);
    await site.protect('first');
    await site.protect(SECRET);
    await site.wait(10);
    expect([site.hasOnDisk(4, SECRET), site.reasons(4)[0]]).toEqual([false, 'not-listed']);
    const client = site.client(1);
    for (const name of ['first', SECRET]) await site.settle(client.delete(`/${name}`));
    expect(await site.names(4)).toEqual(['']);
  });

  it('gets nothing from a voter that has stored the protecting write, but not applied it', async () => {
    const site = await KeylessEnsemble.formed();
    const replicas = [2, 3].map((id) => site.statuses.get(id).clients.context.replica);
    const { applier } = replicas.find(({ isLeading }) => !isLeading);
    vi.spyOn(applier, 'run').mockImplementation(() => {});
    await site.protect(SECRET);
    site.startWith(4, ownFile);
    await site.wait(6);
    expect([2, 3, 4].map((id) => site.hasOnDisk(id, SECRET))).toEqual([true, true, false]);
  });

  it('creates no second ensemble with a majority of newcomers', async () => {
    const site = await KeylessEnsemble.formed();
    await site.protect(SECRET);
    const lines = ['quoll.bootstrap=majority', ...linesOf([1, 2, 3, 4, 5, 6, 7])];
    for (const id of [4, 5, 6, 7]) site.startWith(id, lines);
    await site.wait(20);
    expect(site.serving()).toEqual(THREE);
  });
});

describe('a protected ensemble', () => {
  async function formed(): Promise<KeylessEnsemble> {
    const site = await KeylessEnsemble.formed();
    await site.protect(SECRET);
    return site;
  }

  async function expectVoters(site: KeylessEnsemble, ids: readonly number[]): Promise<void> {
    for (const id of ids) await site.untilVoters(id, ids.length);
    expect(await site.names(...ids)).toEqual(ids.map(() => SECRET));
    await site.wait(6);
  }

  it('grows as the manual says: its newcomers serve before any restart', async () => {
    const site = await formed();
    for (const id of FIVE) site.save(id, linesOf(FIVE));
    for (const id of [4, 5]) site.restart(id);
    await site.until(() => site.serving().length === 5, 5);
    await site.roll(THREE, linesOf(FIVE));
    await expectVoters(site, FIVE);
    expect((await site.commands.status()).findings).toEqual([]);
  });

  it('grows as a StatefulSet does: a file changes only with a restart', async () => {
    const site = await formed();
    for (const id of [4, 5]) site.startWith(id, linesOf(FIVE));
    await site.wait(20);
    expect(site.serving()).toEqual(THREE);
    for (const id of [3, 2, 1]) {
      site.startWith(id, linesOf(FIVE));
      await site.wait(1);
      await site.until(() => site.serving().includes(id), 10);
    }
    await expectVoters(site, FIVE);
    expect([...site.errors]).toEqual([]);
  });

  it('moves to other machines, and then gives the old ones nothing', async () => {
    const site = await formed();
    const all = linesOf([1, 2, 3, 4, 5, 6]);
    for (const id of [4, 5, 6]) site.startWith(id, all);
    await site.roll(THREE, all);
    await site.untilVoters(4, 6);
    await site.roll([4, 5, 6], linesOf([4, 5, 6]));
    await expectVoters(site, [4, 5, 6]);
    await site.create(4, '/afterwards');
    await site.wait(10);
    expect(THREE.filter((id) => site.hasOnDisk(id, 'afterwards'))).toEqual([]);
    expect(site.serving()).toEqual([4, 5, 6]);
    for (const id of THREE) expect(site.reasons(id)).toContain('not-listed');
  });

  it('grows again after a recovery', async () => {
    const site = await formed();
    for (const id of [2, 3]) site.retire(id, 'kill');
    await site.wait(40);
    await site.recover(1);
    site.server(2).wipe();
    for (const id of [2, 3]) site.restart(id);
    await expectVoters(site, THREE);
  });

  it('takes back a voter that has lost its disk', async () => {
    const site = await formed();
    site.kill(3);
    site.server(3).wipe();
    site.restart(3);
    await expectVoters(site, THREE);
  });
});
