import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { reportOf } from '../../server/runtime/hand-back/protocol.ts';
import { NoAnswerError } from '../connection/operator.ts';
import { Kept } from '../terminal.test-helper.ts';
import { handBack } from './hand-back.ts';

const READY = {
  isReady: true,
  configurationId: 7,
  machines: [1, 2].map((serverId) => ({
    serverId,
    host: `zk${serverId}`,
    isVoter: true,
    isDown: false,
    installs: serverId === 1,
    dataDir: '/data',
    obstacles: [],
  })),
  obstacles: [],
  dynamicObservers: ['edge:3888'],
  survey: {
    zxid: 16,
    znodes: 5,
    sessions: 3,
    resumableSessions: 1,
    requiredFlags: ['-Da=b'],
    oldestZooKeeper: '3.7',
    guarded: [],
    omitted: [],
    deepPath: null,
  },
};

function finished(serverId, isInstalled = true, failure = null) {
  const result = { isInstalled, dataDir: '/my data', dataLogDir: '/log', requiredFlags: ['-Da=b'] };
  return { ...reportOf(serverId, 'finished', failure), result };
}

function progress(reports, unreachable = []) {
  return { serverId: 1, participants: [1, 2], down: [3], reports, unreachable };
}

/** The server gives these answers in turn. */
async function run(args, answers, typed = '') {
  const kept = new Kept();
  const sent = [];
  const send = async (request) => {
    sent.push(request);
    const answer = answers.shift();
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const stdin = Readable.from([typed]) as never;
  const end = await handBack(args, { server: 'zk1:2181', send }, kept.terminal, stdin).catch(
    (error) => error.message,
  );
  return { end, sent, out: kept.out, err: kept.err };
}

it('prints what the way back would cost, and exits with 4 unless all are ready', async () => {
  const { end, out, sent } = await run({ dryRun: true }, [READY]);
  expect([end, sent.length]).toEqual([0, 1]);
  expect(out).toMatch(/^2 +zk2 +voter +ready: leaves its export/m);
  expect(out).toMatch(/lost: +2 of 3\n.*ZooKeeper: +-Da=b\n.*data: +3\.7\n.*: +edge:3888\n/);
  const refused = await run({ yes: true }, [{ ...READY, isReady: false }]);
  expect([refused.end, refused.sent.length]).toEqual([4, 1]);
});

it('begins only after a confirmation', async () => {
  expect(await run({}, [READY], 'no\n')).toMatchObject({
    end: 'cancelled; nothing changed',
    sent: [{}],
  });
});

it('follows the run through a lost connection, and prints what is left to do', async () => {
  const answers = [
    READY,
    progress([]),
    new NoAnswerError(''),
    progress([finished(1), finished(2, false)]),
  ];
  const { end, out, sent } = await run({ down: [3] }, answers, 'yes\n');
  // A script must not start ZooKeeper yet.
  expect(end).toBe(4);
  expect(sent[1]).toEqual({ command: 'hand-back', down: [3], dropPolicy: false, confirmed: 7 });
  expect(out).toContain(
    "quoll install-export '/my data' --data-log-dir /log --from '/my data/quoll/hand-back'",
  );
  expect(out).toMatch(
    /Disable Quoll.*container.*servers 1, 2, with -Da=b.*Before server 3.*Never.*edge/s,
  );
});

it('names the step of each server while one that answers makes no progress', async () => {
  let nowMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 3_000));
  const waiting = progress([reportOf(1, 'committed'), reportOf(2, 'exported')]);
  const answers = [...Array(6).fill(waiting), progress([finished(1), finished(2)])];
  const { err } = await run({ finish: true }, answers).finally(() => clock.mockRestore());
  expect(err).toMatch(/^Still waiting\..*\nSERVER +RESULT\n1 +committed\n2 +exported\n/);
});

const ABANDONED = progress([reportOf(1, 'abandoned', 'why')]);

it.each([
  ['finish', ABANDONED, /abandoned, and Quoll serves again: why/],
  ['cancel', ABANDONED, 0],
  ['finish', progress([finished(1), finished(2)]), 0],
  ['cancel', progress([finished(1), finished(2)]), /too late to cancel/],
  ['finish', progress([finished(1), finished(2, false, 'full')]), /not every export/],
  ['finish', progress([reportOf(1, 'committed')], [2]), /"quoll export".*"quoll install-export"/],
  ['cancel', progress([finished(1)], [2]), /will not serve again.*no new "quoll export"/],
  ['finish', new NoAnswerError('refused'), /refused.*"quoll export".*"quoll install-export"/],
])('--%s ends as the run has (%#)', async (flag, answer, expected) => {
  const { end } = await run({ [flag]: true }, [answer]);
  expect(end).toEqual(expected === 0 ? 0 : expect.stringMatching(expected));
});
