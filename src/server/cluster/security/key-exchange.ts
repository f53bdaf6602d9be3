import { hexOf } from '../../../common/base/bytes.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { checksIn } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { dial } from '../transport/dial.ts';
import { type FrameHandler, type FrameStream, FrameType } from '../transport/frames.ts';
import { anonymousHello, Purpose } from '../transport/hello.ts';
import type { PeerIo, PeerListener } from '../transport/listener.ts';
import type { KeyRing } from './key-ring.ts';

/** Subscribers get the keys at every change, and this often as a keepalive. */
const PUSH_TICKS = checksIn('gossipKeys', 3_000);
const SUBSCRIBERS_MAX = 4_096;

export interface MemberAddress extends Peer {
  readonly serverId: number;
}

export interface GossipKeyExchangeOptions {
  /** Its network must authenticate the servers that it dials. */
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly ring: KeyRing;
  readonly listener: PeerListener;
  readonly serverId: number;
  readonly isDynamic: boolean;
  readonly members: () => readonly MemberAddress[];
  readonly onChange: () => void;
  /** Is told of each message on a subscription, and of its end. */
  readonly monitor: {
    received(member: MemberAddress): void;
    disconnected(member: MemberAddress): void;
  };
}

interface Subscription {
  heardMs: number;
  readonly member: MemberAddress;
  close: () => void;
}

/**
 * Distributes gossip keys over authenticated quorum connections, since TLS and SASL cannot protect
 * UDP. A member subscribes to every other member, and a dynamic observer to one.
 */
export class GossipKeyExchange {
  private readonly options: GossipKeyExchangeOptions;
  private readonly subscribers = new Set<FrameStream>();
  private readonly subscriptions = new Map<string, Subscription>();
  private readonly stopTicks: () => void;
  private announced = '';
  private ticks = 0;

  constructor(options: GossipKeyExchangeOptions) {
    this.options = options;
    const { listener, clock, isDynamic } = options;
    if (!isDynamic) listener.serve(Purpose.gossipKeys, (_, frames) => this.accept(frames));
    this.stopTicks = startTask(clock, 'gossipKeys', () => this.tick());
    this.subscribe();
  }

  /** Connects to the members that have no subscription. */
  subscribe(): void {
    const { members, serverId, isDynamic, clock } = this.options;
    const others = members().filter((member) => isDynamic || member.serverId !== serverId);
    const names = others.map(addressKeyOf);
    for (const [name, { heardMs, member, close }] of this.subscriptions) {
      const silentMs = clock.monotonicMs() - heardMs;
      const { timeouts } = this.options.io;
      if (!names.includes(name) || timeouts.hasExpired('keySilence', member, silentMs)) close();
    }
    if (isDynamic && this.subscriptions.size > 0) return;
    const next = Math.abs(serverId + this.ticks) % others.length;
    for (const member of isDynamic ? others.slice(next, next + 1) : others) {
      if (!this.subscriptions.has(addressKeyOf(member))) this.connect(member);
    }
  }

  stop(): void {
    this.stopTicks();
    for (const { close } of this.subscriptions.values()) close();
  }

  private tick(): void {
    this.ticks++;
    this.options.ring.rotate();
    this.announce(this.ticks % PUSH_TICKS === 0);
    this.subscribe();
  }

  private connect(member: MemberAddress): void {
    const { io, clock, ring, serverId, isDynamic, monitor } = this.options;
    const name = addressKeyOf(member);
    const onClose = (): void => {
      this.subscriptions.delete(name);
      monitor.disconnected(member);
    };
    const close = (): void => {
      disconnect();
      onClose();
    };
    const subscription = { heardMs: clock.monotonicMs(), member, close };
    const onFrame = (type: number, payload: Reader): void => {
      if (type !== FrameType.gossipKeys) return;
      subscription.heardMs = clock.monotonicMs();
      ring.decode(payload, isDynamic ? 'replace' : 'merge');
      this.announce(false);
      monitor.received(member);
    };
    const hello = anonymousHello(Purpose.gossipKeys, serverId, member.serverId);
    this.subscriptions.set(name, subscription);
    const disconnect = dial(io, clock, member, hello, () => ({ onFrame, onClose }), onClose, {
      isTrusted: false,
    });
  }

  private accept(frames: FrameStream): FrameHandler | string {
    if (this.subscribers.size >= SUBSCRIBERS_MAX) return 'too many subscribers to gossip keys';
    this.subscribers.add(frames);
    this.send(frames);
    return {
      onFrame: () => frames.drop('peer-invalid-frame'),
      onClose: () => this.subscribers.delete(frames),
    };
  }

  private announce(isKeepalive: boolean): void {
    const current = this.options.ring.keys.map((key) => hexOf(key)).join();
    const hasChanged = current !== this.announced;
    this.announced = current;
    if (hasChanged) this.options.onChange();
    if (hasChanged || isKeepalive) for (const frames of this.subscribers) this.send(frames);
  }

  private send(frames: FrameStream): void {
    this.options.ring.encode(frames.begin(FrameType.gossipKeys));
    frames.end();
  }
}

export function addressKeyOf({ serverId, host, port }: MemberAddress): string {
  return `${serverId} ${host} ${port}`;
}
