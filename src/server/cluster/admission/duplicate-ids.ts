import { hexOf, sameBytes } from '../../../common/base/bytes.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { PeerPoll } from '../peer-poll.ts';
import type { Connections, Welcome } from '../transport/gate.ts';
import type { MemberGreeting } from '../transport/hello.ts';
import type { PeerAddressBook } from './address-book.ts';
import { probeAt } from './probe.ts';

export const DUPLICATE_ID =
  'duplicate server id: another process runs under this id; stop the copy, or correct its myid';
const PROBE_INTERVAL_MS = 500;
/**
 * How long a duplicate is reported after its last refusal. A refused process dials again twice a
 * second.
 */
const DUPLICATE_MS_MAX = 3_000;

interface Sender {
  readonly process: Uint8Array;
}

export function isSameProcess(a: Sender, b: Sender): boolean {
  return sameBytes(a.process, b.process);
}

export interface DuplicateIdDetectorOptions {
  readonly clock: Clock;
  readonly scope: Scope;
  readonly connections: () => Connections;
  readonly addressBook: PeerAddressBook;
  readonly peerPoll: PeerPoll;
  readonly onVerified: (id: number) => void;
}

/**
 * Decides which process speaks for each server id. Any copy of a data directory presents the right
 * identity, so a process is *verified* only once this server has itself reached it at an address
 * from its own files or log.
 */
export class DuplicateIdDetector {
  private readonly options: DuplicateIdDetectorOptions;
  /** The id of the verified process, in hexadecimal, by server id. */
  private readonly verified = new Map<number, string>();
  /** When each server id was last probed. */
  private readonly probedMs = new Map<number, number>();
  /** When a second process was last refused under each server id. */
  private readonly refusedMs = new Map<number, number>();

  constructor(options: DuplicateIdDetectorOptions) {
    this.options = options;
  }

  isVerified(id: number, sender: Sender | null): boolean {
    return sender !== null && this.verified.get(id) === hexOf(sender.process);
  }

  /** The ids under which a second process has recently been refused. */
  get duplicates(): number[] {
    const nowMs = this.options.clock.monotonicMs();
    return [...this.refusedMs].filter(([, ms]) => nowMs - ms < DUPLICATE_MS_MAX).map(([id]) => id);
  }

  /** A second process never displaces a running one, unless only the second is verified. */
  checkCaller(hello: MemberGreeting): string | null {
    const id = hello.serverId;
    const connections = this.options.connections();
    if (this.isVerified(id, hello)) return null;
    const earlier = connections.callerOf(id);
    if (earlier !== null && isSameProcess(earlier, hello)) return null;
    const isTaken =
      connections.isCallerAlive(id) ||
      this.isVerified(id, earlier) ||
      this.isVerified(id, connections.welcomeOf(id));
    if (!isTaken) return null;
    this.refusedMs.set(id, this.options.clock.monotonicMs());
    this.probe(hello);
    return DUPLICATE_ID;
  }

  checkWelcome(id: number, welcome: Welcome): string | null {
    const connections = this.options.connections();
    if (this.options.addressBook.lists(id, welcome.address)) this.verify(id, welcome);
    const caller = connections.callerOf(id);
    if (caller === null || isSameProcess(caller, welcome)) return null;
    return this.isVerified(id, welcome) || !connections.isCallerAlive(id) ? null : DUPLICATE_ID;
  }

  /** Makes the connections in both directions lead to one process, the verified one if it can. */
  reconcile(id: number): void {
    const connections = this.options.connections();
    const welcome = connections.welcomeOf(id);
    if (welcome === null) return;
    if (this.options.addressBook.lists(id, welcome.address)) this.verify(id, welcome);
    const caller = connections.callerOf(id);
    if (caller === null) return;
    if (isSameProcess(caller, welcome)) {
      // The connection may have found it by gossip while its name still had the old address.
      if (!this.isVerified(id, caller)) this.probe(caller);
    } else if (this.isVerified(id, welcome) || !connections.isCallerAlive(id)) {
      connections.letGo(id);
    } else {
      connections.redial(id);
    }
  }

  /** False if another verified process is still running. */
  private verify(id: number, sender: Sender): boolean {
    const connections = this.options.connections();
    const caller = connections.callerOf(id);
    if (this.isVerified(id, sender)) return true;
    if (this.isVerified(id, caller) && connections.isCallerAlive(id)) return false;
    this.verified.set(id, hexOf(sender.process));
    return true;
  }

  /**
   * Looks for the caller at the listed addresses, whose names are resolved again. If another
   * process is there, that one is verified: it may never call, being connected to a copy too.
   */
  private probe(hello: MemberGreeting): void {
    const { clock, addressBook, peerPoll, connections, onVerified } = this.options;
    const id = hello.serverId;
    const nowMs = clock.monotonicMs();
    if (nowMs - (this.probedMs.get(id) ?? Number.NEGATIVE_INFINITY) < PROBE_INTERVAL_MS) return;
    this.probedMs.set(id, nowMs);
    void probeAt(peerPoll, id, addressBook.configured(id)).then((replies) => {
      const found = replies.filter((reply) => sameBytes(reply.identity, hello.identity));
      const process = found.find((reply) => isSameProcess(reply, hello)) ?? found[0];
      if (this.options.scope.isEnded || process === undefined || !this.verify(id, process)) return;
      const caller = connections().callerOf(id);
      const welcome = connections().welcomeOf(id);
      if (caller !== null && !this.isVerified(id, caller)) connections().letGo(id);
      if (welcome !== null && !this.isVerified(id, welcome)) connections().redial(id);
      onVerified(id);
    });
  }
}
