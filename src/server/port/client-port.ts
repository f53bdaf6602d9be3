import { CHECKS } from '../../common/base/check.ts';
import { ChurnMap } from '../../common/base/churn-map.ts';
import type { Stream } from '../../common/io/network.ts';
import { SCHEDULE } from '../../common/io/schedule.ts';
import { startTask } from '../../common/io/scheduler.ts';
import { SlicedWorkQueue } from '../../common/io/slices.ts';
import type { RefusalCode } from '../refusals/reasons.ts';
import { Connection } from './connection.ts';
import type { ServerContext } from './context.ts';
import { policyFollower } from './policy/revocation.ts';
import { checkPort } from './port.checks.ts';

/** How often connections without a session are checked for a timeout. */
const HANDSHAKE_SWEEP_MS = SCHEDULE.clientTimeouts.periodMs;

export type DroppedClients = 'read-only' | 'leaderless' | 'writers' | 'all';

const DROPPED: Record<DroppedClients, (connection: Connection) => boolean> = {
  'read-only': ({ readOnlySession }) => readOnlySession !== null,
  leaderless: ({ mustFailOver }) => mustFailOver,
  writers: ({ isBlockedWriter }) => isBlockedWriter,
  all: () => true,
};

const DROP_REASONS: Record<DroppedClients, RefusalCode> = {
  'read-only': 'left-read-only',
  leaderless: 'no-leader',
  writers: 'writes-blocked',
  all: 'stopped-serving',
};

/** The client connections of one replica instance, within limits. */
export class ClientPort {
  private readonly context: ServerContext;
  private readonly perAddress = new ChurnMap<number>();
  /** Dropped connections. They count against `maxCnxns` until they are closed. */
  private readonly dropped = new Set<Connection>();
  private readonly closing: SlicedWorkQueue;
  /** The connections whose clients have closed their output. */
  private readonly endings: SlicedWorkQueue;
  /** The connections that have not been released, whether or not they are still served. */
  private unreleased = 0;
  /** The last address to overtake the others, which one that holds most connections has done. */
  private busiest = '';
  private stopSweep: (() => void) | null = null;
  private hasStarted = false;
  private accepting = true;

  constructor(context: ServerContext) {
    this.context = context;
    this.closing = new SlicedWorkQueue(context.replica.slices);
    this.endings = new SlicedWorkQueue(context.replica.slices);
    context.replica.watches.limitBacklog(context.limits.memory.waitingEventBytes);
    context.replica.bindClientPort({
      onPolicy: policyFollower(context),
      onSessionEnded: (outcome) => {
        if (this.hasStarted) context.expiryLog.sessionEnded(outcome);
      },
    });
  }

  start(): void {
    const { replica, expiryLog } = this.context;
    const { clock } = replica;
    this.hasStarted = true;
    expiryLog.tick();
    this.stopSweep = startTask(clock, 'clientTimeouts', (stalledMs) => {
      if (CHECKS) checkPort(this.context, this.unreleased > this.context.connections.size);
      this.context.policyMonitor.record.tick(this.context.connections);
      this.context.accounts.throttles.measure();
      expiryLog.tick();
      // After a local stall, the clients' requests are still in the sockets.
      if (stalledMs > 0) return;
      this.sweepHandshakes();
      this.sweepLargeReads();
    });
  }

  /**
   * Disconnects clients that must find another server, or reconnect to this one in its new mode.
   * They all stop being served now, and are closed in slices. Returns their number.
   */
  drop(which: DroppedClients): number {
    const { connections, refusalLog } = this.context;
    const before = connections.size;
    let last: Connection | null = null;
    for (const connection of connections) {
      if (!DROPPED[which](connection)) continue;
      this.dropped.add(connection);
      this.closing.add(connection.abandon(DROP_REASONS[which]));
      last = connection;
    }
    const clients = before - connections.size;
    if (last !== null) refusalLog.note(DROP_REASONS[which], last.remoteAddress, { clients });
    return clients;
  }

  /** Accepts no new connections or requests. Accepted requests are still answered. */
  quiesce(): void {
    this.accepting = false;
    this.stopSweep?.();
    this.context.expiryLog.stopTicks();
    this.context.sendQueue.removeBudget();
    this.context.replica.watches.removeBudget();
    for (const connection of this.context.connections) connection.stopReading();
  }

  close(): void {
    this.accepting = false;
    this.stopSweep?.();
    this.drop('all');
    for (const connection of this.dropped) connection.noteAbandoned();
    this.context.expiryLog.close();
  }

  accept(stream: Stream): Connection | null {
    const { counters, connections, limits } = this.context;
    const { remoteAddress } = stream;
    const fromHere = this.countOf(remoteAddress);
    const { connectionsMax, connectionsPerAddressMax: perAddressMax } = limits;
    // The HTTP port limits its event streams itself.
    const isCounted = stream.inProcess !== 'events';
    const isAddressFull = isCounted && perAddressMax > 0 && fromHere >= perAddressMax;
    if (this.accepting && !isAddressFull) this.makeRoomFor(remoteAddress);
    const isFull = connectionsMax > 0 && connections.size + this.closing.size >= connectionsMax;
    if (!this.accepting || isFull || isAddressFull) {
      counters.connectionsRejected++;
      if (this.accepting) this.logRejected(remoteAddress, isFull);
      else this.context.refusalLog.note('not-running', remoteAddress);
      return null;
    }
    counters.connectionsAccepted++;
    if (isCounted) this.perAddress.set(remoteAddress, fromHere + 1);
    if (fromHere >= this.countOf(this.busiest)) this.busiest = remoteAddress;
    const connection = new Connection(this.context, stream, this.endings, (): void => {
      this.unreleased--;
      this.dropped.delete(connection);
      if (isCounted) this.uncount(remoteAddress);
    });
    this.unreleased++;
    connections.add(connection);
    return connection;
  }

  private countOf(address: string): number {
    return this.perAddress.get(address) ?? 0;
  }

  private uncount(address: string): void {
    const left = this.countOf(address) - 1;
    if (left > 0) this.perAddress.set(address, left);
    else this.perAddress.delete(address);
  }

  /**
   * One address may use every connection, as the proxy of all clients does. At the limit, it gives
   * its newest ones to other addresses, until those have a sixteenth.
   */
  private makeRoomFor(address: string): void {
    const { connections, counters, limits } = this.context;
    const { connectionsMax } = limits;
    const { busiest } = this;
    if (connectionsMax <= 0 || connections.size < connectionsMax || address === busiest) return;
    const others = connections.size - this.countOf(busiest);
    if (others >= Math.floor(connectionsMax / 16)) return;
    counters.overTotalLimit++;
    [...connections]
      .findLast(({ remoteAddress }) => remoteAddress === busiest)
      ?.close('displaced', { limit: connectionsMax, key: 'maxCnxns, or ulimit -n' });
  }

  private sweepLargeReads(): void {
    const { largeReads, replica, counters } = this.context;
    for (const owner of largeReads.sweep(replica.clock.monotonicMs(), HANDSHAKE_SWEEP_MS)) {
      counters.slowConsumersDropped++;
      owner.close('slow-large-read');
    }
  }

  private logRejected(from: string, isFull: boolean): void {
    const { refusalLog, limits, counters } = this.context;
    const { connectionsMax, connectionsPerAddressMax } = limits;
    counters[isFull ? 'overTotalLimit' : 'overAddressLimit']++;
    if (isFull)
      refusalLog.note('connections-full', from, {
        limit: connectionsMax,
        key: 'maxCnxns, or ulimit -n',
      });
    else
      refusalLog.note('address-full', from, {
        limit: connectionsPerAddressMax,
        key: 'maxClientCnxns',
      });
  }

  /**
   * A connection that never completes its handshake, or never reads its last reply, counts against
   * the connection limits.
   */
  private sweepHandshakes(): void {
    const { connections, counters, limits, replica } = this.context;
    const nowMs = replica.clock.monotonicMs();
    for (const connection of connections) {
      if (hasTimedOut(connection, nowMs)) {
        connection.close('session-silent');
        continue;
      }
      if (connection.phase === 'ready' || connection.phase === 'finishing') continue;
      if (connection.isListing) continue;
      const isLeaving = connection.phase === 'leaving';
      const sinceMs = isLeaving ? connection.leftMs : connection.acceptedMs;
      if (nowMs - sinceMs < limits.handshakeTimeoutMs) continue;
      if (!isLeaving) counters.sessionlessExpired++;
      // In the phase `opening` it waits for the ensemble, whose trouble has its own messages.
      const waiting = connection.phase === 'greeting' ? 'no-handshake' : 'slow-handshake';
      connection.close(isLeaving ? 'last-reply-unread' : waiting, {
        limit: limits.handshakeTimeoutMs,
      });
    }
  }
}

/**
 * Session expiry does not end these: a read-only session is local, and a moved one is still alive.
 */
function hasTimedOut(connection: Connection, nowMs: number): boolean {
  const { attachment, readOnlySession, nowMs: heardMs } = connection;
  const session = attachment?.hasMoved === true ? attachment : readOnlySession;
  return session !== null && nowMs - heardMs > session.timeoutMs;
}
