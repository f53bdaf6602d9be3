import { setImmediate as nextTurn } from 'node:timers/promises';
import { SimClock } from '../../common/io/memory/clock.ts';
import { CommandRefusedError } from '../../server/runtime/operator/dispatcher.ts';
import { resolve } from '../../server/runtime/operator/resolve.ts';
import { ancestorOf, type Ensemble, LineageServer } from './lineage-server.test-helper.ts';

/** Longer than a summary reports a leader that has gone. */
const ELECTION_MS = 4_000;
/** Longer than a hold outlasts its last contact. */
const EXPIRY_MS = 11_000;
/** Longer than an election or a rolling restart may take. */
const OUTAGE_MS = 31_000;

const idOf = (byte: number): Uint8Array => new Uint8Array(16).fill(byte);

/**
 * Takes the steps that `spec/lineage.pml` has printed on the real lineage code, lets all servers
 * settle, and returns the properties that are then violated. A step does nothing if the code
 * refuses it. Leaders, writes and connections are stand-ins that behave as in the model.
 */
export function replayLineage(text: string): Promise<string[]> {
  const steps = text.trim().split('\n');
  return new LineageReplay(steps.includes('named'), steps.includes('siblings')).run(steps);
}

class LineageReplay {
  private readonly clock = new SimClock();
  private readonly isNamed: boolean;
  private readonly areSiblings: boolean;
  /** Of two siblings, the first takes the place of the old ensemble. */
  private readonly old: Ensemble;
  private readonly successor: Ensemble;
  private readonly servers: readonly LineageServer[];
  /** The ensembles whose server lines lead to the other one. */
  private readonly connected = new Set<Ensemble>();
  /** The ensembles on which `quoll resolve` has run. */
  private readonly operated = new Set<Ensemble>();
  private hasWritten = false;
  private isOldGivenUp = false;

  private readonly steps: Record<string, (a: string, b: string) => unknown> = {
    // These need no action: they describe the initial state, or the end that every replay has.
    named: () => {},
    restored: () => {},
    settle: () => {},
    violates: () => {},
    siblings: async () => {
      for (const server of this.servers) await server.start();
    },
    formed: () => Object.assign(this.successor, { hasFormed: true, hasLeader: true }),
    recovering: async () => {
      await this.servers[3].start();
      this.servers[3].lineage.isRecovering = true;
    },
    form: () => this.form(),
    start: (server) => this.servers[server].start(),
    stop: (server) => this.servers[server].stop(),
    connect: (toNew, toOld) => {
      this.connected.clear();
      if (toNew === '1') this.connected.add(this.old);
      if (toOld === '1') this.connected.add(this.successor);
    },
    ask: (server) => this.ask(this.servers[server]),
    read: (server) => this.read(this.servers[server]),
    act: (server) => this.servers[server].lineage.ask([]),
    expire: (server) => {
      this.clock.advance(EXPIRY_MS);
      return this.ask(this.servers[server]);
    },
    leave: (server) => this.leave(this.servers[server]),
    elect: () => this.elect(),
    follow: (server) => this.servers[server].lineage?.localHistory.noteLeader(),
    depose: () => {
      this.setLeader(false);
      this.clock.advance(ELECTION_MS);
    },
    wait: () => this.clock.advance(OUTAGE_MS),
    write: (...servers) => this.write(servers.map((one) => this.servers[one])),
    rank: (server, rank) => {
      this.servers[server].ensemble.voters = rank === '1' ? 5 : 3;
    },
    resolve: (side, keep) => this.resolve(side === 'old' ? this.old : this.successor, keep),
  };

  constructor(isNamed: boolean, areSiblings: boolean) {
    this.isNamed = isNamed;
    this.areSiblings = areSiblings;
    const madeFromOld = (byte: number): Ensemble => ({
      clusterId: idOf(byte),
      ancestors: [ancestorOf(idOf(1))],
      voters: 3,
      hasLeader: areSiblings,
      hasFormed: areSiblings,
      hasQuorum: () => true,
    });
    const hasQuorum = (): boolean => this.running(this.old).length >= 2;
    const original = { ...madeFromOld(1), ancestors: [], hasFormed: true, hasQuorum };
    this.old = areSiblings ? madeFromOld(2) : original;
    this.successor = madeFromOld(3);
    const ensembles = [...Array(areSiblings ? 1 : 3).fill(this.old), this.successor];
    this.servers = ensembles.map((ensemble, i) => this.serverOf(ensemble, i + 1));
    // No server is still looking for relatives, as it does just after its start.
    this.clock.advance(OUTAGE_MS);
  }

  /** It lists the other ensemble under aliases, which lead there only while it is `connected`. */
  private serverOf(ensemble: Ensemble, id: number): LineageServer {
    const hostOf = (one: LineageServer): string =>
      `${one.ensemble === ensemble ? 's' : 'alias'}${one.id}`;
    const common: [number, string][] = this.isNamed ? [[9, 'common']] : [];
    const hosts = () => new Map([...this.servers.map((one) => [one.id, hostOf(one)]), ...common]);
    const find = (host: string): LineageServer | undefined =>
      this.servers.find(
        (one) => host === `s${one.id}` || (host === hostOf(one) && this.connected.has(ensemble)),
      );
    return new LineageServer({ id, ensemble, clock: this.clock, hosts, find });
  }

  async run(steps: readonly string[]): Promise<string[]> {
    for (const line of steps) {
      const [name, ...words] = line.split(' ');
      await this.steps[name](...words);
      await this.drain();
    }
    for (let ms = 0; ms <= EXPIRY_MS; ms += 1_000) await this.runOneSecond();
    const properties = Object.entries(this.properties());
    return properties.filter(([, holds]) => !holds).map(([name]) => name);
  }

  private async runOneSecond(): Promise<void> {
    for (const server of this.servers) await server.lineage?.ask();
    await this.drain();
    for (const server of this.servers) await this.leave(server);
    if (!this.old.hasLeader) await this.elect();
    this.form();
    await this.drain();
    this.clock.advance(1_000);
  }

  /** Waits for all work that needs no time, and ends a leadership that has lost its quorum. */
  private async drain(): Promise<void> {
    await nextTurn();
    if (!this.areSiblings) this.setLeader(this.old.hasLeader && this.voters().length >= 2);
  }

  private setLeader(hasLeader: boolean): void {
    if (this.old.hasLeader && !hasLeader) this.old.lookingSinceMs = this.clock.monotonicMs();
    this.old.hasLeader = hasLeader;
  }

  /** The restart ends a leadership that needs this server, as in the model. */
  private leave(server: LineageServer): Promise<void> {
    return server.finishLeaving(() => this.drain());
  }

  private running(ensemble: Ensemble): LineageServer[] {
    return this.servers.filter((one) => one.ensemble === ensemble && one.lineage && one.hasData);
  }

  private voters(): LineageServer[] {
    return this.running(this.old).filter(({ lineage }) => !lineage.barsElections);
  }

  private async read({ lineage }: LineageServer): Promise<void> {
    await lineage?.neighbors.ask(lineage.neighbors.peers());
  }

  /** The other ensemble calls first, as it does every second. */
  private async ask(server: LineageServer): Promise<void> {
    for (const one of this.servers) if (one.ensemble !== server.ensemble) await this.read(one);
    await server.lineage?.ask();
  }

  private async elect(): Promise<void> {
    for (const { lineage } of this.running(this.old)) await lineage.ask();
    this.setLeader(this.voters().length >= 2);
  }

  private form(): void {
    const [{ lineage } = {}] = this.running(this.successor);
    const isJoined = this.connected.has(this.successor) && this.gaveWay().length > 0;
    if (lineage?.isRecovering && !lineage.refusesClients && isJoined) this.steps.formed();
  }

  private gaveWay(): LineageServer[] {
    return this.servers.filter((one) => one.ensemble === this.old && one.lineage && !one.hasData);
  }

  private write(quorum: readonly LineageServer[]): void {
    if (!this.old.hasLeader || !quorum.every((one) => this.voters().includes(one))) return;
    for (const server of quorum) server.write();
    this.hasWritten = true;
  }

  private async resolve(ensemble: Ensemble, keep: string): Promise<void> {
    const [server] = this.running(ensemble);
    // A conflict is reported, and can be resolved, only once it has lasted a while.
    for (const waitMs of [ELECTION_MS, 0]) {
      await this.ask(server);
      await this.drain();
      this.clock.advance(waitMs);
    }
    this.operated.add(ensemble);
    this.isOldGivenUp ||= keep === 'new';
    let isDone = false;
    const done = resolve(server.lineage, { keep }, 'operator').then(
      () => null,
      (error: unknown) => error,
    );
    void done.then(() => (isDone = true));
    for (; !isDone; this.clock.advance(100)) await this.drain();
    const error = await done;
    if (error !== null && !(error instanceof CommandRefusedError)) throw error;
    this.clock.advance(1_000);
  }

  /** The properties of the model, on the state of the real code. */
  private properties(): Record<string, boolean> {
    const { old, successor, connected, servers, isNamed } = this;
    const [olds, [{ lineage: fresh } = {}]] = [this.running(old), this.running(successor)];
    const isInContact = connected.size > 0;
    const findsNew = connected.has(old) && fresh !== undefined;
    const newRefuses = fresh?.refusesClients === true;
    const oldWaits = olds.some(({ lineage }) => lineage.barsElections || lineage.refusesClients);
    const newWrites = fresh !== undefined && successor.hasLeader && !newRefuses;
    const hadLeader = olds.some(({ lineage }) => lineage.summary.live.leaderlessMs < OUTAGE_MS);
    const isKept = servers.some(({ hasData, log }) => hasData && log.length > 1);
    const hasSurvivor = olds.some(({ id, log }) => id === 1 && log.length === 1) && !old.hasLeader;
    return {
      ONE_SIDE_WRITES: !(isInContact && old.hasLeader && !oldWaits && newWrites),
      ONE_SIDE_SERVES: !(findsNew && newRefuses && oldWaits),
      STALE_DNS_KEEPS_DATA:
        isNamed || servers.every(({ hasData, ensemble }) => hasData || this.operated.has(ensemble)),
      STALE_DNS_ENDS: isNamed || isInContact || !(newRefuses || oldWaits),
      WRITES_ARE_KEPT: !this.hasWritten || this.isOldGivenUp || isKept,
      UNFORMED_STOPS_NOBODY: successor.hasFormed || !findsNew || fresh.isRecovering || !oldWaits,
      ELECTION_ENDS: old.hasLeader || !hadLeader || olds.length < 2,
      SUCCESSOR_SERVES: !(newRefuses && isInContact && this.gaveWay().length === 3),
      RECOVER_ENDS: !(fresh?.isRecovering && connected.size === 2 && !newRefuses && hasSurvivor),
    };
  }
}
