import { createHash } from 'node:crypto';
import { type LogFields, silentLogger } from '../../common/io/logger.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { InstantNetwork, type InstantPeer } from '../../common/io/memory/instant-network.ts';
import { NodeSecrets } from '../../common/io/node/crypto/secrets.ts';
import type { Isolation } from '../../core/liveness/leaderless.ts';
import type { Entry } from '../../core/paxos/entry.ts';
import { Paxos } from '../../core/paxos/paxos.ts';
import { singleNodeOptions } from '../../core/paxos/single-node.test-helper.ts';
import { CommandFlag } from '../../core/state/command.ts';
import { State } from '../../core/state/state.ts';
import { conditionIf, HEALTHY, serviceState } from '../health/service-state.ts';
import { testReplica } from '../replica/replica.test-helper.ts';
import type { Replica, ReplicaOptions } from '../replica/replica.ts';
import { SessionIdGenerator } from '../replica/sessions/session-ids.ts';
import type { ConnectionThrottle } from './accept/connection-throttle.ts';
import type { AuditLog } from './audit/audit-log.ts';
import { ClientPort } from './client-port.ts';
import type { ServerContext, ServerLimits } from './context.ts';
import { connectRequest, type Frame, replies } from './server.test-helper.ts';
import { createServerContext } from './test-context.test-helper.ts';

type Done = (error: Error | null) => void;

/** A log whose syncs the test completes. */
export class ManualLog {
  readonly entries: Entry[] = [];
  private waiting: Done[] = [];
  /** True: every append is durable by the next turn. */
  automatic = true;
  private readonly clock: SimClock;

  constructor(clock: SimClock) {
    this.clock = clock;
  }

  saveState(_state: unknown, done: Done): void {
    this.clock.afterTurn(() => done(null));
  }

  adopt(_adoption: unknown, done: Done): void {
    this.clock.afterTurn(() => done(null));
  }

  append(entries: readonly Entry[], _decidedSlot: number, done: Done): void {
    this.entries.push(...entries.map((entry) => ({ ...entry, body: entry.body.slice() })));
    if (this.automatic) this.clock.afterTurn(() => done(null));
    else this.waiting.push(done);
  }

  /** The outstanding append has ended. */
  finish(error: Error | null = null): void {
    for (const done of this.waiting.splice(0)) done(error);
  }
}

interface Extra {
  readonly audit?: AuditLog;
  readonly throttle?: ConnectionThrottle;
  readonly slowAppends?: ReplicaOptions['slowAppends'];
}

/** A whole server on a fake clock, network and log. */
export class TestServer {
  readonly clock: SimClock = new SimClock();
  readonly network: InstantNetwork = new InstantNetwork();
  readonly log: ManualLog = new ManualLog(this.clock);
  readonly state: State = new State({ seed: [1, 2] });
  readonly replica: Replica;
  readonly context: ServerContext;
  readonly port: ClientPort;
  readonly fatal: Error[] = [];
  /** About rejected clients and large messages. */
  readonly warnings: LogFields[] = [];
  readonly infos: LogFields[] = [];
  writable = true;
  attachable = true;
  memoryFull = false;
  readOnly = false;
  isolation: Isolation | null = null;

  constructor(limits: Partial<ServerLimits> = {}, extra: Extra = {}) {
    const { throttle, slowAppends } = extra;
    const chain = (previous: Uint8Array, slot: number, ...rest: unknown[]): Uint8Array =>
      createHash('sha256')
        .update(previous)
        .update(`${slot}`)
        .update(rest[3] as Uint8Array)
        .digest();
    this.replica = testReplica({
      state: this.state,
      serverId: 1,
      paxos: new Paxos(singleNodeOptions(chain)),
      store: this.log,
      clock: this.clock,
      sessionIds: new SessionIdGenerator(1, this.clock.wallMs()),
      tickTimeMs: 1_000,
      flags: CommandFlag.extendedTypes,
      ...(slowAppends === undefined ? {} : { slowAppends }),
      audit: extra.audit,
      onFatal: (error) => this.fatal.push(error),
    });
    this.context = {
      ...createServerContext(this.replica, new NodeSecrets(), limits, {
        ...silentLogger,
        info: (fields, message) => void this.infos.push({ message, ...fields }),
        warn: (fields, message) => void this.warnings.push({ message, ...fields }),
      }),
      ...(throttle === undefined ? {} : { throttle }),
      audit: extra.audit ?? null,
      writable: () => this.writable,
      attachable: () => this.attachable,
      service: () =>
        serviceState({
          ...HEALTHY,
          isReadOnly: this.readOnly,
          conditions: conditionIf(!this.attachable, 'disk-exhausted'),
        }),
      isolation: () => this.isolation,
      memoryFull: () => this.memoryFull,
    };
    this.port = new ClientPort(this.context);
    this.port.start();
    void this.network.listen({ host: '127.0.0.1', port: 2181, backlog: undefined }, (stream) =>
      this.port.accept(stream),
    );
    this.clock.every(1_000, () => this.replica.sweepSessions());
  }

  /** A client with a session. */
  client(timeoutMs = 10_000, address?: string): InstantPeer {
    const peer = this.network.dial(address);
    peer.send(connectRequest({ timeoutMs }));
    this.clock.settle();
    return peer;
  }

  /** Sends frames in one go and returns all replies so far. */
  exchange(peer: InstantPeer, ...frames: Uint8Array[]): Frame[] {
    peer.send(concat(frames));
    this.clock.settle();
    return replies(peer);
  }
}

export function concat(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}
