import { Prng } from '../../common/base/prng.ts';
import { runBlocks } from '../../common/base/script-blocks.test-helper.ts';
import { describeMember, PaxosCluster } from './cluster.test-helper.ts';
import { EntryKind } from './entry.ts';
import { ExampleTrace, withIds } from './example-trace.test-helper.ts';
import type { Packet } from './links.test-helper.ts';
import { HONEST, type PaxosNode } from './member.test-helper.ts';
import { Paxos } from './paxos.ts';
import { ballotKey } from './safety-checker.test-helper.ts';

/** Makes scripts deterministic: no write is torn, and every timeout has its minimum length. */
class FixedPrng extends Prng {
  override below(): number {
    return 0;
  }

  override chance(): boolean {
    return false;
  }
}

const QUIET = new Set(['heartbeat', 'heartbeatReply']);

/**
 * Runs a script and returns it with the current output. A block has commands, a line `----`, their
 * output and an empty line. Text between blocks is commentary.
 *
 * `cluster 3 [+11] [chunk=1] [retain=0]`, `tick 1 [10]`, `write 1 [1]` (completes its writes),
 * `deliver [1->2] [type] [n]` (the messages in flight, or n of them), `lose [1->2] [type]`,
 * `settle` (delivers and writes until nothing is left), `propose 1 [value]`,
 * `reconfigure 1 1,2,11`, `crash 1`, `start 1`, `damage 1 3`, `trim 1 3`, `cut 1->2 [silently]`,
 * `heal`, `handover 1`, `status`.
 *
 * The letters A to E stand for the ids 1 to 5. `cluster 3 example` selects the `ExampleTrace`
 * output.
 */
export function runScript(text: string): string {
  return new ScriptRunner().run(text);
}

class ScriptRunner {
  private cluster: PaxosCluster | null = null;
  private example: ExampleTrace | null = null;
  private lines: string[] = [];

  run(text: string): string {
    return runBlocks(text, (commands) => {
      this.lines = [];
      for (const command of commands) {
        this.runCommand(withIds(command));
        this.noteLearned();
      }
      return this.lines;
    });
  }

  private get world(): PaxosCluster {
    if (this.cluster === null) throw new Error('a script begins with `cluster`');
    return this.cluster;
  }

  private runCommand(line: string): void {
    const [name = '', ...words] = line.split(' ');
    if (name === 'cluster') {
      this.begin(words);
      return;
    }
    const { world } = this;
    const member = world.members.get(Number(words[0]));
    if (member !== undefined) this.runOn(member, name, words.slice(1));
    else if (name === 'settle') this.settle();
    else if (name === 'deliver') for (const packet of this.pick(words)) this.deliver(packet);
    else if (name === 'lose') this.pick(words);
    else if (name === 'heal') world.heal();
    else if (name === 'status') for (const each of world.all) this.lines.push(statusOf(each));
    else if (name === 'cut') {
      const [from = '', to = ''] = (words[0] ?? '').split('->');
      world.links.block(Number(from), Number(to));
      if (words[1] === 'silently') return;
      world.members.get(Number(to))?.step((paxos) => paxos.disconnected(Number(from)));
    } else throw new Error(`unknown command: ${line}`);
  }

  private runOn(member: PaxosNode, name: string, words: readonly string[]): void {
    const { world } = this;
    const n = Number(words[0] ?? 0);
    const verbs: Record<string, () => void> = {
      tick: () => {
        for (let i = 0; i < (n || 1); i++) member.step((paxos) => paxos.tick());
      },
      write: () => {
        for (let i = member.storage.queue.length; i > 0; i--) member.completeWrite();
      },
      propose: () => {
        if (n === 0) world.propose(member);
        else member.step((paxos) => paxos.propose(EntryKind.batch, Uint8Array.of(n)));
      },
      crash: () => world.crash(member),
      start: () => world.start(member),
      damage: () => {
        member.storage.damage(n);
        this.lines.push(describeMember(member));
      },
      trim: () => member.storage.trim(n, world.checker.configurationBehind(n)),
      handover: () => member.step((paxos) => paxos.handOver()),
      reconfigure: () => {
        const voters = (words[0] ?? '').split(',').map(Number);
        const id = (member.paxos?.status.configuration.id ?? 0) + 1;
        world.reconfigure(member, configurationOf(id, voters));
      },
    };
    const verb = verbs[name];
    if (verb === undefined) throw new Error(`unknown command: ${name}`);
    verb();
  }

  private begin(words: readonly string[]): void {
    const voters = Array.from({ length: Number(words[0]) }, (_, i) => i + 1);
    const spares = words.filter((word) => word.startsWith('+')).map(Number);
    const option = (name: string, otherwise: number) => {
      const word = words.find((each) => each.startsWith(`${name}=`));
      return word === undefined ? otherwise : Number(word.slice(name.length + 1));
    };
    if (words.includes('example')) this.example = new ExampleTrace();
    this.cluster = new PaxosCluster(new FixedPrng(1), {
      genesis: configurationOf(1, voters),
      ids: [...voters, ...spares],
      links: { inOrder: true, loss: 0, duplication: 0 },
      heartbeatTicks: 2,
      electionTicks: 10,
      retainBytes: option('retain', 1000),
      chunkBytes: option('chunk', 1000),
      hooks: { ...HONEST, create: (options) => new Paxos({ ...options, asksOnlyOnTicks: true }) },
      trace: this.example === null ? (line) => this.note(line) : null,
    });
  }

  private note(line: string): void {
    const type = line.split(' ')[3];
    if (type === undefined || !QUIET.has(type)) this.lines.push(line);
  }

  private noteLearned(): void {
    const { example } = this;
    if (example !== null) this.lines.push(...this.world.running.flatMap((m) => example.learned(m)));
  }

  private pick(words: readonly string[]): Packet[] {
    const link = words.find((word) => word.includes('->'));
    const type = words.find((word) => !word.includes('->') && Number.isNaN(Number(word)));
    let left = Number(words.find((word) => Number(word) > 0) ?? Number.POSITIVE_INFINITY);
    return this.world.links.takeWhere(
      ({ from, to, message }) =>
        (link === undefined || link === `${from}->${to}`) &&
        (type === undefined || type === message.type) &&
        left-- > 0,
    );
  }

  private deliver(packet: Packet): void {
    if (this.example !== null) this.note(this.example.message(packet));
    this.world.deliver(packet);
    this.noteLearned();
  }

  private settle(): void {
    const { world } = this;
    for (let round = 0; round < 50; round++) {
      for (const packet of world.links.takeAll()) this.deliver(packet);
      for (const member of world.running)
        while (member.storage.queue.length > 0) member.completeWrite();
      for (const member of world.running)
        if (member.paxos?.status.wantsOpening === true) world.propose(member);
      for (let i = world.fetches.length; i > 0; i--) world.answerFetch();
      for (let i = world.fetched.length; i > 0; i--) world.deliverFetched();
      const isQuiet = world.running.every(({ storage }) => storage.queue.length === 0);
      if (isQuiet && world.links.size === 0 && world.fetches.length === 0) return;
    }
  }
}

function configurationOf(id: number, ids: readonly number[]) {
  const voters = ids.map((voter) => ({ id: voter, weight: 1, group: 0 }));
  return {
    id,
    quorums: { voters, electionSize: 0, writeSize: 0, hierarchical: false },
    observers: [],
  };
}

function statusOf(member: PaxosNode): string {
  const { paxos, id } = member;
  if (paxos === null) return `${id}: down`;
  const { role, promised, accepted, configuration, decidedSlot, lastSlot, isCorrupt } =
    paxos.status;
  const ballots = `promised ${ballotKey(promised)} accepted ${ballotKey(accepted)}`;
  const log = `decided ${decidedSlot} of ${lastSlot}${isCorrupt ? ' damaged' : ''}`;
  return `${id}: ${role} c${configuration.id} ${ballots} ${log}`;
}
