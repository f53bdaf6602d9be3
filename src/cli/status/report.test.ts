import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Quorums } from '../../core/paxos/quorum.ts';
import { healthText } from '../../server/admin/four-letter/health.ts';
import { ENSEMBLE, STATUS, statusWith } from '../../server/admin/four-letter/words.test-helper.ts';
import { mostUrgent } from '../../server/health/diagnosis.ts';
import { failureTolerance } from '../../server/health/ensemble/tolerance.ts';
import { conditionIf } from '../../server/health/service-state.ts';
import { pollEnsemble } from './poll.ts';
import { reportOf, reportText } from './report.ts';

const LINES = [1, 2, 3].map((id) => `server.${id}=zk${id}:2888:3888:participant`).join('\n');

const DUPLICATE = mostUrgent({ conflict: null, leaderless: null, admission: { duplicates: [3] } });
const UNLISTED = mostUrgent({ conflict: null, leaderless: null, admission: { unlisted: [3] } });

const SHORTFALL = { cause: 'disk-space', undoBytes: 2 ** 30, volumeBytes: 2 ** 31 } as const;

const ARCHIVE = {
  lagMs: 0,
  isUploader: false,
  error: null,
  failures: 0,
  uploads: 0,
  uploadedBytes: 0,
};

/** Surveys a mock ensemble through server 2. Server 1 leads. `faults` is by server. */
async function survey(faults: string[], { version = STATUS.version, words = ['hlth'] } = {}) {
  const ask = async ({ host }: { host: string }, word: string) => {
    const id = Number(host.at(-1));
    const fault = faults[id - 1];
    if (fault === 'down' || fault === 'firewalled') throw new Error('refused');
    if (fault === 'expired') throw Object.assign(new Error(), { code: 'CERT_HAS_EXPIRED' });
    if (fault === 'crowded' || fault === 'plain') return '';
    const zxid = fault === 'slow' ? '0x100000001' : '0x100010001';
    if (word === 'srvr')
      return `Zookeeper version: ${version}\nZxid: ${zxid}\nMode: ${id === 1 ? 'leader' : 'follower'}\n`;
    if (!words.includes(word)) return 'not in the whitelist';
    if (word === 'mntr' && fault === 'removed') return 'zk_quoll_removed_voter\t1\n';
    if (word === 'mntr')
      return `zk_uptime\t5000\nzk_quoll_writes_refused\t${Number(fault === 'full')}\n`;
    const followers = [2, 3].map((id) => ({
      id,
      role: 'voter',
      lagSlots: 0,
      isSynced: faults[id - 1] !== 'moved',
      isConnected: faults[id - 1] !== 'down',
    }));
    const ensemble = {
      ...ENSEMBLE,
      membershipText: () => LINES,
      hasMembershipMismatch: () => fault === 'edited',
      followers: () => (id === 1 ? followers : null),
      connectedTo: () => [1, 2, 3].filter((peer) => faults[peer - 1] !== 'closed'),
      admission: () => ({ votesWith: fault === 'unlinked' ? [1] : [1, 2, 3] }),
    };
    const volume = { totalBytes: 1e9, freeBytes: fault === 'low' ? 1e7 : 5e8 };
    const archive = { ...ARCHIVE, isBehind: fault === 'unarchived' };
    const sequenceCounter = fault === 'counted' ? 2e9 : 0;
    const unlisted = id === 1 && faults.includes('moved') ? UNLISTED : null;
    const diagnosis = fault === 'copied' ? DUPLICATE : unlisted;
    return healthText({
      ...STATUS,
      serverId: id,
      ...statusWith({
        conditions: [
          ...(diagnosis ? [{ code: diagnosis.cause, servers: diagnosis.servers }] : []),
          ...(fault === 'unwritable' ? [{ code: 'data-directory-unwritable' as const }] : []),
          ...conditionIf(fault === 'full', 'disk-full'),
          ...conditionIf(fault === 'stalled', 'disk-stalled'),
          ...conditionIf(fault === 'edited', 'membership-mismatch'),
          ...(fault === 'low' ? [{ code: 'low-disk' as const, detail: '9 MiB free' }] : []),
          ...conditionIf(fault === 'counted', 'sequence-near-end'),
          ...conditionIf(fault === 'unarchived', 'archive-behind'),
        ],
      }),
      mode: () => (id === 1 ? 'leader' : 'follower'),
      storage: { ...STATUS.storage, undoShortfall: () => (fault === 'cut' ? SHORTFALL : null) },
      config: { isSecurePortClosed: fault === 'keyless' },
      diskUsage: { ...STATUS.diskUsage, volume },
      sequenceCounter: () => sequenceCounter,
      diagnosis: () => diagnosis,
      archive,
      ensemble,
    });
  };
  const readConfig = async () => ({ text: LINES, sessionId: 2n << 56n });
  const closesAtOnce = async () => faults.includes('crowded');
  return reportOf(
    await pollEnsemble({ ask, readConfig, closesAtOnce }, [{ host: 'zk2', port: 2181 }]),
  );
}

async function check(...args: Parameters<typeof survey>) {
  const report = await survey(...args);
  return [report.status, report.failuresTolerated, ...report.findings.map(({ code }) => code)];
}

it.each([
  [[], ['healthy', 1]],
  [['keyless'], ['healthy', 1, 'tls-port-closed']],
  [['cut'], ['healthy', 1, 'short-history']],
  [['unarchived'], ['degraded', 1, 'archive-behind']],
  [
    ['', '', 'down'],
    ['degraded', 0, 'unreachable'],
  ],
  [
    ['', '', 'firewalled'],
    ['healthy', 1, 'not-inspected'],
  ],
  [
    ['', '', 'plain'],
    ['healthy', 1, 'not-inspected'],
  ],
  [
    ['', '', 'crowded'],
    ['degraded', 1, 'connection-limit'],
  ],
  [
    ['', '', 'expired'],
    ['degraded', 1, 'certificate-expired'],
  ],
  [
    ['', '', 'slow'],
    ['degraded', 1, 'lagging'],
  ],
  [['stalled'], ['degraded', 0, 'disk-stalled']],
  [
    ['stalled', 'stalled'],
    ['unavailable', 0, 'no-writes', 'disk-stalled', 'disk-stalled'],
  ],
  [['low'], ['degraded', 1, 'low-disk']],
  [
    ['counted', 'counted', 'counted'],
    ['degraded', 1, 'sequence-near-end'],
  ],
  [['copied'], ['degraded', 1, 'needs-operator']],
  [
    ['', '', 'moved'],
    ['degraded', 0, 'needs-operator'],
  ],
  [['edited'], ['degraded', 1, 'membership-mismatch']],
  [
    ['', 'full'],
    ['degraded', 0, 'writes-refused'],
  ],
  [
    ['', 'full', 'down'],
    ['unavailable', 0, 'no-writes', 'writes-refused', 'unreachable'],
  ],
  [
    ['firewalled', '', 'firewalled'],
    ['degraded', null, 'not-checked', 'not-checked'],
  ],
  [
    ['', 'down'],
    ['unavailable', null, 'no-service', 'unreachable'],
  ],
])('assesses %j as %j', async (faults, expected) => {
  expect(await check(faults)).toEqual(expected);
});

it('with unwritable directories, reports that writes go on but no failure is survived', async () => {
  const finding = 'data-directory-unwritable';
  expect(await check(['unwritable', 'unwritable'])).toEqual(['degraded', 0, finding, finding]);
});

it('falls back to the enabled words', async () => {
  expect(await check(['', 'full'], { words: ['mntr'] })).toEqual([
    'degraded',
    0,
    'writes-refused',
    'limited-checks',
  ]);
  expect(await check([], { version: '3.9.5-abc', words: [] })).toEqual(['healthy', 1]);
});

it.each([STATUS.version, '3.9.5-abc'])(
  'takes a follower of %s without hlth as proof of a quorum',
  async (version) => {
    const found = await check(['firewalled', '', 'firewalled'], { version, words: [] });
    expect(found.slice(0, 4)).toEqual(['degraded', null, 'not-checked', 'not-checked']);
  },
);

it("shows each server's uptime, but not the time since ZooKeeper's last election", async () => {
  const uptimes = async (...args: Parameters<typeof survey>) =>
    (await survey(...args)).members.map(({ uptimeMs }) => uptimeMs);
  expect(await uptimes(['', '', 'down'])).toEqual([7_200_000, 7_200_000, null]);
  expect(await uptimes([], { words: ['mntr'] })).toContain(5_000);
  expect(await uptimes([], { version: '3.9.5-abc', words: ['mntr'] })).toEqual([null, null, null]);
  expect(reportText(await survey([]), false)).toMatch(/history +uptime\n1 .* 25h +2h\n/);
});

it("says in the verdict's line whose reports are missing, and how to get them", async () => {
  const verdict = async (...args: Parameters<typeof survey>) =>
    reportText(await survey(...args), false).match(/^(healthy|degraded): .*/m)?.[0];
  const healthy = 'healthy: the ensemble survives 1 more voter failure';
  expect(await verdict([])).toBe(healthy);
  expect(await verdict([], { version: '3.9.5-abc', words: [] })).toBe(healthy);
  expect(await verdict(['', '', 'down'])).not.toContain('incomplete');
  expect(await verdict([], { words: ['mntr'] })).toMatch(
    /^healthy: .* \(incomplete: no report from servers 1, 2, 3; .*--data-dir.*hlth.*\)$/,
  );
  expect(await verdict(['', '', 'firewalled'])).toMatch(
    /^healthy: .* \(incomplete: no answer from server 3; .* --server\)$/,
  );
});

it('does not warn of a further failure if there is only one voter', async () => {
  const ensemble = {
    ...ENSEMBLE,
    membershipText: () => 'server.1=zk1:2888:3888:participant',
    followers: () => [],
  };
  const serverId = 1;
  const ask = async (_: unknown, word: string) =>
    word === 'srvr'
      ? `Zookeeper version: ${STATUS.version}\nMode: leader\n`
      : healthText({ ...STATUS, serverId, mode: () => 'leader', ensemble });
  const report = reportOf(await pollEnsemble({ ask }, [{ host: 'zk1', port: 2181 }]));
  expect(reportText(report, false)).toContain('\nhealthy: the only voter is serving requests\n');
  expect(report.failuresTolerated).toBe(0);
});

it('calls a standalone server healthy without a reservation', async () => {
  const ask = async (_: unknown, word: string) =>
    word === 'srvr'
      ? `Zookeeper version: ${STATUS.version}\nMode: standalone\n`
      : healthText(STATUS);
  const report = reportOf(await pollEnsemble({ ask }, [{ host: 'zk', port: 2181 }]));
  expect(reportText(report, false)).toContain(
    '\nhealthy: the standalone server is serving requests\n',
  );
  expect(report.failuresTolerated).toBe(0);
});

it('prints a finding that several servers share once, and keeps a row for each in the JSON', async () => {
  const report = await survey(['low', 'stalled', 'low']);
  expect(report.findings.filter(({ code }) => code === 'low-disk')).toHaveLength(2);
  const lines = (findings: typeof report.findings) =>
    reportText({ ...report, findings }, false).match(/^(warning| {2}More): .*/gm);
  expect(lines(report.findings)).toEqual([
    'warning: servers 1, 3: little disk space is left (9 MiB free)',
    '  More: quoll explain low-disk',
    'warning: server 2: its disk is stalled',
    '  More: quoll explain disk-stalled',
  ]);
  const [low] = report.findings;
  const messages = [
    'server 1 is not serving: a',
    'server 2 is not serving: b',
    'server 3 is not serving: a',
  ];
  expect(lines(messages.map((message) => ({ ...low, message })))).toEqual([
    'warning: servers 1, 3 are not serving: a',
    'warning: server 2 is not serving: b',
    '  More: quoll explain low-disk',
  ]);
});

it('finds a removed voter without hlth', async () => {
  expect(await check(['', '', 'removed'], { words: ['mntr'] })).toContain('removed-voter');
  expect(await check([], { words: ['mntr'] })).not.toContain('removed-voter');
});

it('computes the tolerance that an exhaustive search finds', () => {
  const voter = fc.record({ weight: fc.nat(3), group: fc.nat(2), health: fc.nat(5) });
  fc.assert(
    fc.property(
      fc.array(voter, { minLength: 1, maxLength: 7 }),
      fc.boolean(),
      (drawn, hierarchical) => {
        const voters = drawn.map((one, id) => ({ ...one, id }));
        const quorums = new Quorums({ voters, hierarchical, electionSize: 0, writeSize: 0 });
        const search = (ids: number[]): number =>
          quorums.isWriteQuorum(new Set(ids))
            ? 1 + Math.min(...ids.map((_, i) => search(ids.toSpliced(i, 1))))
            : -1;
        const up = voters.filter(({ health }) => health > 0).map(({ id }) => id);
        expect(Math.max(-1, failureTolerance(quorums.spec, new Set(up)))).toBe(search(up));
      },
    ),
  );
});

it('promises no failure while two followers do not exchange votes', async () => {
  expect(await check(['', '', 'unlinked'])).toEqual(['degraded', 0, 'votes-not-exchanged']);
});

it('never promises a failure after which the broken links leave no leader', () => {
  const ids = [1, 2, 3, 4, 5, 6, 7];
  const voters = ids.map((id) => ({ id, weight: 1, group: 0 }));
  const spec = { voters, electionSize: 0, writeSize: 0, hierarchical: false };
  const pairs = ids.flatMap((a) => ids.slice(a).map((b) => [a, b] as const));
  fc.assert(
    fc.property(fc.subarray(pairs), (broken) => {
      const isLinked = (a: number, b: number): boolean =>
        a === b || !broken.some((link) => link.includes(a) && link.includes(b));
      const search = (up: number[]): number =>
        up.some((leader) => up.filter((id) => isLinked(leader, id)).length > 3)
          ? 1 + Math.min(...up.map((_, i) => search(up.toSpliced(i, 1))))
          : -1;
      const promised = failureTolerance(spec, new Set(ids), broken);
      if (broken.length <= 1) expect(promised).toBe(search(ids));
      else expect(promised).toBeLessThanOrEqual(search(ids));
    }),
    { numRuns: 40 },
  );
});

it('notes a quorum port that the others cannot connect to', async () => {
  expect(await check(['', '', 'closed'])).toContain('one-way-connection');
});

it('finds a server at its second address', async () => {
  const lines = [1, 2, 3].map((id) => `server.${id}=a${id}:2888:3888|b${id}:2888:3888`).join('\n');
  const ask = async ({ host }: { host: string }, word: string) => {
    if (host.startsWith('a')) throw new Error('timed out');
    if (word === 'conf') return `serverId=${host[1]}\nmembership: \n${lines}`;
    return `Zookeeper version: 3.9.3\nMode: ${host === 'b1' ? 'leader' : 'follower'}\n`;
  };
  const seeds = ['b1', 'a2'].map((host) => ({ host, port: 2181 }));
  const { status, members } = reportOf(await pollEnsemble({ ask }, seeds));
  expect(members.map(({ address }) => address)).toEqual(['b1:2181', 'b2:2181', 'b3:2181']);
  expect(status).toBe('healthy');
});
