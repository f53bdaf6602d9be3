import { Prng } from '../../common/base/prng.ts';
import { sleep } from '../../common/io/clock.ts';
import type { Stream } from '../../common/io/network.ts';
import { TransactionLogBuilder } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { encodeOperatorRequest } from '../../server/port/accept/operator-request.ts';
import type { Readiness, RunProgress } from '../../server/runtime/hand-back/messages.ts';
import type { OperatorCommand, OperatorResults } from '../../server/runtime/operator/messages.ts';
import { checkCopy, checkFences, isFenced } from '../checkers/hand-back.ts';
import { CLIENT_PORT, SUPER_AUTH } from '../config.ts';
import type { SimServer } from '../server.ts';
import { PLATFORM } from '../testbed.test-helper.ts';
import { Migration } from './migration.test-helper.ts';

const SUPER = [{ scheme: 'digest', auth: SUPER_AUTH }];
/** A participant may be silent for 2 s. */
const LINES = ['quoll.takeOver=true', 'tickTime=500', 'syncLimit=4', 'reconfigEnabled=true'];
const WRITE_EVERY_MS = 10;
const POLL_MS = 25;
const POLLS_MAX = 40;
const CONDITION_EVERY_US = 2_000;
const CHECKS_MAX = 20;
const SECOND_US = 1_000_000;

interface Options {
  seed?: number;
  voters?: number;
  observers?: number;
  znodes?: number;
  lines?: readonly string[];
}

/** An ensemble that has taken over from ZooKeeper. `until` throws if a fence is lifted too early. */
export class HandBackSite extends Migration {
  readonly acknowledged: string[] = [];
  lastWriteAtUs = 0;
  lastExitAtUs = 0;
  down: number[] = [];
  /** The servers that do not run in ZooKeeper's directories. The checkers leave them out. */
  readonly withoutFence: SimServer[] = [];
  /** The last that the command has seen. */
  progress: RunProgress | null = null;
  private readonly operator = this.machine();
  private triggers: { readonly text: string; readonly act: () => void }[] = [];
  private writingRound = 0;
  private hasTakenOver = false;
  /** Changes with every operation on a disk, and with every line of a log. */
  private checked = 0;

  static async create({ znodes = 3, lines = [], ...options }: Options = {}): Promise<HandBackSite> {
    const site = new HandBackSite({ ...options, lines: [...LINES, ...lines] });
    const history = new TransactionLogBuilder();
    history.create('/app');
    for (let i = 1; i < znodes; i++) history.create(`/app/old-${i}`);
    const files = history.files();
    await site.install(...site.servers.map(() => files));
    site.start();
    await site.until(() => site.isServing);
    site.hasTakenOver = true;
    return site;
  }

  get participants(): SimServer[] {
    return this.servers.filter(({ id }) => !this.down.includes(id));
  }

  get leader(): SimServer | undefined {
    return this.servers.find((one) => one.process && one.status?.instance?.replica.isLeading);
  }

  get isServing(): boolean {
    return this.participants.every((one) => one.process && one.status?.service().acceptsSessions);
  }

  get isHandedBack(): boolean {
    return !this.participants.some(isFenced);
  }

  server(id: number): SimServer {
    return this.servers[id - 1] as SimServer;
  }

  /** Acts once, just after a line of the trace has this text. */
  when(text: string, act: () => void): void {
    this.triggers.push({ text, act });
  }

  after(seconds: number, act: () => void): void {
    this.world.schedule(seconds * SECOND_US, act);
  }

  isolate(...isolated: SimServer[]): void {
    const rest = this.servers.filter((one) => !isolated.includes(one));
    const namesOf = (servers: SimServer[]) => servers.map(({ name }) => name);
    this.network.links.split(namesOf(isolated), namesOf(rest));
  }

  /** A client of each server keeps creating znodes. */
  startWriting(): void {
    const round = ++this.writingRound;
    const { clock } = this.machine();
    const write = async ({ id }: SimServer): Promise<void> => {
      let client = this.client(id);
      for (let count = 0; round === this.writingRound; count++) {
        try {
          this.acknowledged.push(await client.create(`/app/${round}-${id}-${count}`));
          this.lastWriteAtUs = this.world.nowUs;
        } catch (error) {
          if (`${error}`.includes('Expired')) client = this.client(id);
        }
        await sleep(clock, WRITE_EVERY_MS);
      }
    };
    for (const server of this.servers) void write(server);
  }

  stopWriting(): void {
    this.writingRound++;
  }

  /** An operator's request, as the command sends it. Rejects if it is refused or not answered. */
  async send<C extends OperatorCommand>(
    id: number,
    command: C,
    credentials: unknown = SUPER,
  ): Promise<OperatorResults[C['command']]> {
    const text = await new Promise<string>((resolve, reject) => {
      let text = '';
      const open = (stream: Stream) => {
        stream.write(encodeOperatorRequest(JSON.stringify({ ...command, credentials })));
        const onData = (bytes: Uint8Array) => {
          text += Buffer.from(bytes).toString();
        };
        return { onData, onDrain: () => {}, onClose: () => resolve(text) };
      };
      this.operator.network.connect({ host: `s${id}`, port: CLIENT_PORT }, open, reject);
    });
    const reply = JSON.parse(text);
    if ('error' in reply) throw new Error(reply.error);
    return reply.result;
  }

  check(id = 1, dropPolicy = false): Promise<Readiness> {
    return this.settle(this.send(id, { command: 'check-hand-back', down: this.down, dropPolicy }));
  }

  async untilReady(): Promise<void> {
    await this.until(() => this.isServing);
    for (let checks = 1; !(await this.check()).isReady; checks++) {
      if (checks === CHECKS_MAX)
        throw new Error(`not ready: ${JSON.stringify(await this.check())}`);
      await this.wait(1);
    }
  }

  /** Resolves when the run has begun, and then follows it as the command does. */
  async begin(id = 1): Promise<void> {
    const confirmed = this.server(id).paxos?.status.configuration.id ?? 0;
    await this.send(id, { command: 'hand-back', down: this.down, dropPolicy: false, confirmed });
    void this.follow(id);
  }

  private async follow(id: number): Promise<void> {
    for (let polls = 0; polls < POLLS_MAX && this.server(id).process !== null; polls++) {
      await sleep(this.operator.clock, POLL_MS);
      const progress = await this.send(id, { command: 'hand-back-progress' }).catch(() => null);
      this.progress = progress ?? this.progress;
      if (progress?.reports.every(({ step }) => step === 'finished') && progress.reports[0]) return;
    }
  }

  /** Runs until all participants have exited, and checks their copies. */
  async complete(seconds = 5): Promise<void> {
    const hasExited = () =>
      this.servers.every(({ id, process }) => !process || this.down.includes(id));
    await this.until(hasExited, seconds);
    if (!this.isHandedBack) throw new Error(`not handed back: ${[...this.errors]}`);
    await this.checkCopies();
  }

  async checkCopies(): Promise<void> {
    for (const server of this.servers.filter((one) => !this.withoutFence.includes(one))) {
      const breach = await checkCopy(server, this.acknowledged, PLATFORM.hashes);
      if (breach !== null) throw new Error(breach);
    }
  }

  /** The condition is costly, and is tested only every few milliseconds. */
  override until(condition: () => boolean, seconds?: number): Promise<void> {
    let dueAtUs = 0;
    let holds = false;
    const isMet = (): boolean => {
      this.checkFences();
      if (holds || this.world.nowUs < dueAtUs) return holds;
      dueAtUs = this.world.nowUs + CONDITION_EVERY_US;
      holds = condition();
      return holds;
    };
    return super.until(isMet, seconds);
  }

  override wait(seconds: number): Promise<void> {
    return this.world.run(seconds * SECOND_US, () => !this.checkFences());
  }

  protected override note(line: string): void {
    super.note(line);
    if (line.includes(' ends ')) this.lastExitAtUs = this.world.nowUs;
    const due = this.triggers.filter(({ text }) => line.includes(text));
    this.triggers = this.triggers.filter((trigger) => !due.includes(trigger));
    for (const { act } of due) this.world.schedule(0, act);
  }

  private checkFences(): true {
    const state = this.servers.reduce((sum, { disk }) => sum + disk.operations, this.said.length);
    if (!this.hasTakenOver || state === this.checked) return true;
    this.checked = state;
    const breach = checkFences(this.participants.filter((one) => !this.withoutFence.includes(one)));
    if (breach !== null) throw new Error(breach);
    return true;
  }
}

/** What a participant logs at each step. */
export const STEPS: readonly string[] = [
  'holding writes',
  'stopping the replica',
  'exporting',
  'exported',
  'committed',
  'all participants have committed',
  'finished on this server',
];

/** Each begins on `victim`, and ends after `seconds`. */
type Fault = (site: HandBackSite, victim: SimServer, seconds: number) => void;

function restartAfter(site: HandBackSite, seconds: number, servers: readonly SimServer[]): void {
  site.after(seconds, () => {
    for (const server of servers) if (server.process === null) server.start();
  });
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  crash(site, victim, seconds) {
    victim.kill();
    restartAfter(site, seconds, [victim]);
  },
  'power failure'(site, _, seconds) {
    for (const server of site.participants) server.powerOff();
    restartAfter(site, seconds, site.participants);
  },
  partition(site, victim, seconds) {
    site.isolate(victim);
    site.after(seconds, () => site.network.links.heal());
  },
  'change of leader'(site, _, seconds) {
    const { leader } = site;
    leader?.status?.instance?.replica.handOver();
    // Once the leader has stopped, only the members that were named as down can try to elect one.
    if (leader === undefined) site.network.links.heal();
    site.after(seconds, () => site.network.links.heal());
  },
  shutdown(site, victim, seconds) {
    victim.shutDown();
    restartAfter(site, seconds + 1, [victim]);
  },
  cancel(site, victim) {
    site.send(victim.id, { command: 'cancel-hand-back' }).catch(() => {});
  },
};

/**
 * Hands back under writes, with a fault when one server takes a step. The run must end on all
 * participants alike, and after an abandonment a second one must succeed. Returns whether the
 * first did. In a third of the seeds, two of five voters are cut off, run, and are named as down.
 */
export async function runWithFault(seed: number, step: string, fault: string): Promise<boolean> {
  const hasDown = seed % 3 === 0;
  const site = await HandBackSite.create({ seed, voters: hasDown ? 5 : 3, observers: seed % 2 });
  const { prng } = site.world;
  if (hasDown) {
    site.down = [4, 5];
    site.isolate(site.server(4), site.server(5));
    await site.untilReady();
  }
  site.startWriting();
  await site.until(() => site.acknowledged.length >= 6);
  const pick = () => prng.pick(site.participants);
  const [coordinator, watched] = [pick(), pick()];
  const victim = prng.chance(0.5) ? watched : pick();
  const seconds = prng.pick([0.05, 3]);
  let hasBegun = false;
  site.when(`${watched.name} logs info: hand-back: ${step}`, () => {
    if (hasBegun) return;
    hasBegun = true;
    FAULTS[fault]?.(site, victim, seconds);
  });
  site.begin(coordinator.id).catch(() => {});
  await site.until(() => hasBegun || site.count('hand-back: abandoned') > 0);
  // If the run has ended before that step, the second run gets no fault.
  hasBegun = true;
  await site.wait(0.2);
  site.stopWriting();
  await site.wait(seconds + 1);
  await site.until(() => site.isHandedBack || site.isServing);
  const isFirst = site.isHandedBack;
  if (!isFirst) {
    site.network.links.heal();
    site.down = [];
    // The hold of a coordinator that has failed ends by itself.
    await site.wait(3);
    await site.untilReady();
    await site.settle(site.begin(coordinator.id));
    await site.complete();
  }
  // As containers do. With the members that were down, a participant would complete a quorum.
  site.network.links.heal();
  const unexpected = [...site.errors.values()].find((error) => !/^null$|exported to/.test(error));
  if (unexpected !== undefined) throw new Error(`a server ended: ${unexpected}`);
  site.start();
  site.startWriting();
  await site.wait(1);
  await site.checkCopies();
  return isFirst;
}

/** The seed picks the step and the fault. */
export function runHandBack(seed: number): Promise<boolean> {
  const faults = Object.keys(FAULTS);
  const prng = new Prng(seed);
  return runWithFault(seed, prng.pick(STEPS), prng.pick(faults));
}
