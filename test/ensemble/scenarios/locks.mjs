// Processes that take a lock, or lead, in turns, while they are killed, stopped for longer than
// their sessions last, and cut off, and servers are killed. What they protect checks their tokens.
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { projectRoot } from '../../lib/servers.mjs';
import { TcpProxy } from '../../lib/tcp-proxy.mjs';
import { eventually, pauseMs } from '../../lib/waiting.mjs';
import { withEnsemble } from '../lib/scenario.mjs';

const program = join(projectRoot, 'test/ensemble/clients/locker.mjs');
/** Longer than any session of the lockers lasts. */
const awayMs = 3_500;

/** A number that one at a time may change, and that refuses tokens older than the newest. */
class Resource {
  value = 0;
  newest = 0;
  refused = 0;
  problems = [];
  /** From when to when somebody was sure to hold it, by token. */
  #claims = new Map();

  answer(question) {
    const token = question.read ?? question.write;
    if (token < this.newest) {
      this.refused += 1;
      return null;
    }
    this.newest = token;
    if (question.read !== undefined) return this.value;
    if (question.value !== this.value + 1) {
      this.problems.push(`token ${token} writes ${question.value} over ${this.value}`);
    }
    this.value = question.value;
    return true;
  }

  claim({ claim: token, fromMs, toMs }) {
    const known = this.#claims.get(token);
    if (known === undefined) this.#claims.set(token, { firstMs: toMs, lastMs: fromMs });
    else known.lastMs = fromMs;
  }

  /** Two that were sure at the same moment, and whatever else was wrong. */
  verify() {
    const sorted = [...this.#claims].sort(([a], [b]) => a - b);
    const problems = this.problems.splice(0);
    let latest = [0, { lastMs: 0 }];
    for (const one of sorted) {
      const overlapMs = latest[1].lastMs - one[1].firstMs;
      if (overlapMs > 0) {
        problems.push(`${latest[0]} and ${one[0]} were sure for ${overlapMs.toFixed(2)} ms`);
      }
      if (one[1].lastMs > latest[1].lastMs) latest = one;
    }
    this.#claims = new Map(sorted.slice(-1));
    return problems;
  }
}

class Locker {
  turns = 0;
  #process = null;
  #proxies = [];
  #enter = () => {};
  #clings = false;

  constructor(kind, resource) {
    this.kind = kind;
    this.resource = resource;
  }

  async open(ensemble) {
    const ports = ensemble.ids.map((id) => ensemble.port(id));
    this.#proxies = await Promise.all(ports.map((port) => TcpProxy.start({ target: port })));
  }

  start() {
    const servers = this.#proxies.map(({ address }) => address).join(',');
    const child = fork(program, [servers, this.kind]);
    child.on('message', (message) => {
      if (message.claim !== undefined) {
        this.resource.claim(message);
        return;
      }
      const answer = this.resource.answer(message);
      if (message.write !== undefined && answer !== null) this.turns += 1;
      const hasEntered = message.read !== undefined && answer !== null;
      child.send({ answer, clings: hasEntered && this.#clings }, () => {});
      if (!hasEntered) return;
      this.#clings = false;
      this.#enter();
    });
    this.#process = child;
  }

  /**
   * Until it has what it wants the next time, and has read the number that it will write. If it
   * `clings` it keeps that for as long as it is sure to have it.
   */
  entering(clings) {
    this.#clings = clings;
    return new Promise((done) => {
      this.#enter = done;
    });
  }

  signal(name) {
    this.#process.kill(name);
  }

  setFaults(faults) {
    for (const proxy of this.#proxies) proxy.setFaults(faults);
  }

  cut() {
    for (const proxy of this.#proxies) proxy.cut();
  }

  close() {
    this.signal('SIGKILL');
    for (const proxy of this.#proxies) void proxy.close();
  }
}

/** Away for longer than its session lasts, and until the others go on without it. */
async function away({ victim }) {
  await pauseMs(awayMs);
  const { resource } = victim;
  const { value } = resource;
  await eventually('the others go on', () => resource.value > value + 1, 20_000);
}

/** What is done to one that has just got what it wants, and how that ends. */
const strikes = {
  'is killed': [({ victim }) => victim.signal('SIGKILL'), ({ victim }) => victim.start()],
  'is stopped': [
    ({ victim }) => victim.signal('SIGSTOP'),
    ({ victim }) => victim.signal('SIGCONT'),
  ],
  'is cut off': [
    ({ victim }) => victim.setFaults({ refuses: true }),
    ({ victim }) => victim.setFaults({}),
  ],
  'hears nothing': [
    ({ victim }) => victim.setFaults({ holdsRequests: true, holdsReplies: true }),
    ({ victim }) => victim.setFaults({}),
  ],
};

const faults = {
  ...Object.fromEntries(
    Object.entries(strikes).map(([name, [strike, mend]]) => [
      `a holder ${name}, and is away for longer than its session lasts`,
      async (context) => {
        await context.victim.entering(true);
        strike(context);
        await away(context);
        mend(context);
      },
    ]),
  ),
  'all lose their connections': async ({ lockers }) => {
    for (let i = 0; i < 10; i += 1) {
      for (const locker of lockers) locker.cut();
      await pauseMs(100);
    }
  },
  'a server is killed': async ({ ensemble, random, victim }) => {
    const id = random.chance(0.5) ? await ensemble.leader() : random.pick(ensemble.ids);
    await victim.entering(false);
    await ensemble.kill(id);
    await pauseMs(awayMs);
    await ensemble.start(id);
  },
};

/** Everybody gets what it waits for: a wake-up that was lost would show here. */
async function allHaveTurns(lockers) {
  const before = lockers.map(({ turns }) => turns);
  const have = () => lockers.every(({ turns }, i) => turns > before[i] + 1);
  await eventually('everybody has another turn', have, 30_000);
}

export async function run(context) {
  const { report, random, rounds } = context;
  const settings = { tickTime: 500 };
  await withEnsemble(context, 'locks', { settings }, async (ensemble) => {
    const resources = { mutex: new Resource(), latch: new Resource() };
    const kinds = ['mutex', 'mutex', 'mutex', 'latch', 'latch', 'latch'];
    const lockers = kinds.map((kind) => new Locker(kind, resources[kind]));
    try {
      for (const locker of lockers) await locker.open(ensemble);
      for (const locker of lockers) locker.start();
      await allHaveTurns(lockers);
      for (let round = 1; round <= rounds; round += 1) {
        for (const [name, strike] of Object.entries(faults)) {
          const victim = random.pick(lockers);
          await strike({ ensemble, random, lockers, victim });
          await allHaveTurns(lockers);
          const problems = Object.values(resources).flatMap((resource) => resource.verify());
          report.check(`${round}: ${name}`, problems);
        }
      }
      const [locked, led] = Object.values(resources);
      report.note(`${locked.value} locks, ${led.value} leaders`);
      report.note(`${locked.refused + led.refused} requests of late holders refused`);
    } finally {
      for (const locker of lockers) locker.close();
    }
  });
}
