// Who is there, as the servers tell each other, sealed with a key: one is killed, stands still, ends
// in order, has its data wiped by nobody; keys rotate; strangers throw packets at the port. Clients
// write all the while.

import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { quoll } from '../../lib/commands.mjs';
import { newKey } from '../../lib/ensemble.mjs';
import { fourLetterWord } from '../../lib/servers.mjs';
import { eventually, pauseMs } from '../../lib/waiting.mjs';
import { withCrowd } from '../lib/scenario.mjs';

/** What a probe period, time-out and suspicion take among three, several times over. */
const suspectLimitMs = 10_000;
const deadLimitMs = 40_000;
const backLimitMs = 15_000;

/** Rows of `quoll members`, as a user asks for them. */
async function membersOf(ensemble, id) {
  const address = `127.0.0.1:${ensemble.port(id)}`;
  const words = ['members', '--server', address, '--json'];
  const stdout = await quoll(words, { binary: ensemble.binary });
  return JSON.parse(stdout);
}

async function rowOf(ensemble, asked, about) {
  return (await membersOf(ensemble, asked)).find(({ server }) => server === about) ?? null;
}

/** The row in the reply to `mbrs`, which `quoll members` reads too. Polling the command would start a process each time. */
async function polledRowOf(ensemble, asked, about) {
  const text = (await fourLetterWord(ensemble.port(asked), 'mbrs')) ?? '';
  const [names, ...rows] = text.split('\n').map((line) => line.split('\t'));
  const field = (row, name) => row[names.indexOf(name)];
  const row = rows.find((one) => field(one, 'server') === String(about));
  if (row === undefined) return null;
  return { status: field(row, 'status'), incarnation: Number(field(row, 'incarnation')) };
}

/** The command shows a status that the server is known to report. */
async function checkCommand({ ensemble, report }, asked, about, status) {
  const row = await rowOf(ensemble, asked, about);
  report.check(`quoll members shows server ${about} as ${status}`, [
    row?.status === status ? null : `it shows ${JSON.stringify(row)}`,
  ]);
}

/** Waits until all of `asked` say it of `about`; how long that took. */
async function untilAllSay(ensemble, asked, about, isSo, limitMs) {
  const startedMs = performance.now();
  for (const id of asked) {
    await eventually(
      `server ${id} says it of server ${about}`,
      async () => {
        const row = await polledRowOf(ensemble, id, about);
        return row !== null && isSo(row);
      },
      limitMs,
      100,
    );
  }
  return Math.round(performance.now() - startedMs);
}

const is = (status) => (row) => row.status === status;

async function figure(ensemble, id, name) {
  const text = await fourLetterWord(ensemble.port(id), 'mntr');
  return Number(new RegExp(`^zk_${name}\\t(\\d+)$`, 'm').exec(text)?.[1]);
}

export async function run(context) {
  const settings = { '4lw.commands.whitelist': '*' };
  await withCrowd(context, 'gossip', { settings, sealed: true }, async (scenario) => {
    const { ensemble, report, random } = scenario;
    const everyoneIsAlive = async () => {
      for (const id of ensemble.ids) {
        await untilAllSay(ensemble, ensemble.ids, id, is('alive'), backLimitMs);
      }
    };
    await everyoneIsAlive();
    for (let round = 1; round <= context.rounds; round += 1) {
      await kill(scenario, random.pick(ensemble.ids), round);
      await stop(scenario, random.pick(ensemble.ids), round);
      await everyoneIsAlive();
    }
    await leave(scenario, random.pick(ensemble.ids));
    await rotate(scenario);
    await strangers(scenario);
    await everyoneIsAlive();
    report.check('every server is well in its own eyes', [
      ...(await Promise.all(
        ensemble.ids.map(async (id) => {
          const score = await figure(ensemble, id, 'gossip_health_score');
          return score <= 2 ? null : `server ${id} has a health score of ${score}`;
        }),
      )),
    ]);
  });
}

/** Suspect, then dead, on all others within seconds; back under a higher incarnation. */
async function kill(scenario, victim, round) {
  const { ensemble, report } = scenario;
  const others = ensemble.ids.filter((id) => id !== victim);
  const before = await rowOf(ensemble, victim, victim);
  const tookMs = {};
  await scenario.fault(`SIGKILL of ${victim}, round ${round}`, {
    strike: async () => {
      await ensemble.kill(victim);
      tookMs.suspect = await untilAllSay(
        ensemble,
        others,
        victim,
        ({ status }) => status !== 'alive',
        suspectLimitMs,
      );
      tookMs.dead = await untilAllSay(ensemble, others, victim, is('dead'), deadLimitMs);
      await checkCommand(scenario, others[0], victim, 'dead');
    },
    mend: async () => {
      await ensemble.start(victim);
      const isBack = ({ status, incarnation }) =>
        status === 'alive' && incarnation > before.incarnation;
      tookMs.back = await untilAllSay(ensemble, ensemble.ids, victim, isBack, backLimitMs);
    },
    untouched: others,
  });
  report.progress(`suspect, dead, back after ms: ${JSON.stringify(tookMs)}`);
}

/** Whoever stood still says that it lives, and accuses nobody. */
async function stop(scenario, victim, round) {
  const { ensemble, report } = scenario;
  const others = ensemble.ids.filter((id) => id !== victim);
  const incarnations = new Map();
  for (const id of others) incarnations.set(id, (await rowOf(ensemble, id, id)).incarnation);
  await scenario.fault(`SIGSTOP of ${victim} until it is suspected, round ${round}`, {
    strike: async () => {
      ensemble.signal(victim, 'SIGSTOP');
      const isSuspected = ({ status }) => status !== 'alive';
      await untilAllSay(ensemble, others, victim, isSuspected, suspectLimitMs);
    },
    mend: async () => {
      ensemble.signal(victim, 'SIGCONT');
      await untilAllSay(ensemble, ensemble.ids, victim, is('alive'), backLimitMs);
    },
    untouched: others,
  });
  const rows = await membersOf(ensemble, victim);
  report.check(`${victim} accuses nobody when it goes on, round ${round}`, [
    ...others.map((id) => {
      const row = rows.find(({ server }) => server === id);
      const isFine = row?.status === 'alive' && row.incarnation === incarnations.get(id);
      return isFine ? null : `it says ${JSON.stringify(row)} of ${id}`;
    }),
  ]);
}

/** SIGTERM: the others know at once that it left, and that it is no death. */
async function leave(scenario, victim) {
  const { ensemble } = scenario;
  const others = ensemble.ids.filter((id) => id !== victim);
  await scenario.fault(`SIGTERM of ${victim}`, {
    strike: async () => {
      await ensemble.kill(victim, 'SIGTERM');
      await untilAllSay(ensemble, others, victim, is('left'), suspectLimitMs);
      await checkCommand(scenario, others[0], victim, 'left');
    },
    mend: async () => {
      await ensemble.start(victim);
      await untilAllSay(ensemble, ensemble.ids, victim, is('alive'), backLimitMs);
    },
    untouched: others,
  });
}

/** A new key in three steps, by SIGHUP; a file that is bad in between changes nothing. */
async function rotate(scenario) {
  const { ensemble, report } = scenario;
  const [oldKey, key] = [readFileSync(ensemble.keyFile, 'utf8').trim(), newKey()];
  const strike = async () => {
    for (const lines of [[oldKey, key], [key, oldKey], ['nonsense'], [key]]) {
      ensemble.writeKeys(...lines);
      for (const id of ensemble.ids) ensemble.signal(id, 'SIGHUP');
      await pauseMs(1_500);
    }
  };
  await scenario.fault('a new key in three steps', { strike, untouched: ensemble.ids });
  const problems = [];
  for (const id of ensemble.ids) {
    const alive = await figure(ensemble, id, 'gossip_members_alive');
    if (alive !== ensemble.ids.length) problems.push(`server ${id} knows ${alive} that live`);
    for (const reason of ['wrong_key', 'no_key', 'malformed']) {
      const count = await figure(ensemble, id, `gossip_dropped_packets_${reason}`);
      if (count !== 0) problems.push(`server ${id} has dropped ${count}: ${reason}`);
    }
    const log = ensemble.member(id).log;
    if (!log.includes('invalid key file')) problems.push(`server ${id} did not complain`);
    if (log.includes(key)) problems.push(`server ${id} has logged a key`);
  }
  report.check('keys rotate and nobody drops a packet', problems);
}

/** Packets of strangers, in thousands: dropped and counted, and nobody's memory grows with them. */
async function strangers(scenario) {
  const { ensemble, report } = scenario;
  const [victim] = ensemble.ids;
  const { electionPort } = ensemble.member(victim);
  const socket = createSocket('udp4');
  const count = 20_000;
  for (let i = 0; i < count; i += 1) {
    const bytes = randomBytes(1 + (i % 1_500));
    bytes[0] = [0x10, 0x11, 0x12][i % 3];
    await new Promise((done) => socket.send(bytes, electionPort, '127.0.0.1', done));
  }
  socket.close();
  const dropped = async () => {
    let sum = 0;
    for (const reason of ['no_key', 'wrong_key', 'malformed', 'oversized']) {
      sum += await figure(ensemble, victim, `gossip_dropped_packets_${reason}`);
    }
    return sum;
  };
  // The kernel drops what comes faster than it is read.
  await eventually('most of them are counted', async () => (await dropped()) > count / 4, 20_000);
  const known = (await membersOf(ensemble, victim)).length;
  report.check('packets of strangers are dropped, counted, and make nobody known', [
    known === ensemble.ids.length ? null : `server ${victim} knows ${known} members`,
  ]);
}
