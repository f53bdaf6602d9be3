import { sameBytes } from '../../../common/base/bytes.ts';
import { errorOf } from '../../../common/base/error-of.ts';
import type { BasicIo } from '../../../common/io/basic-io.ts';
import type { Scope } from '../../../common/io/scope.ts';
import {
  hasWildcard,
  isWildcardHost,
  printServerLine,
  type ServerAddress,
  type ServerLine,
} from '../../../common/protocol/server-line.ts';
import { writePublishedLine } from '../../storage/directory/published-line.ts';
import { probeAt } from '../admission/probe.ts';
import type { PeerPoll, PeerPoller } from '../peer-poll.ts';

export type PublishedAddressIo = Pick<BasicIo, 'clock' | 'disk' | 'network' | 'logger'>;

const NOT_LOCAL = new Set(['EADDRNOTAVAIL', 'ENOTFOUND']);
const RETRY_MS = 5_000;

export interface LoggedChange {
  /** This server's line in its file. */
  readonly own: ServerLine;
  /** Its line in the log, now and before. */
  readonly logged: ServerLine;
  readonly before: ServerLine | undefined;
  /** It has been listening at `before`, and follows reconfig to new addresses. */
  readonly moves: boolean;
  /** False for a copy with other server lines: the logged line is its source's. */
  readonly mayDial: boolean;
}

/** What is known of the line in the log. */
export interface Publication {
  /** The line in the log, if it is a published one. */
  line: ServerLine | null;
  /** The text of the last published line. */
  stored: string;
  /** The server has just found its ensemble, so the addresses in the log are no other's. */
  isNew: boolean;
}

/**
 * Knows whether this server's line in the log is a published one, which leads here through a port
 * mapping or NAT. Such a line is advertised but never bound. The answer is stored: after a restart
 * it looks like a line that reconfig has changed while the file was read-only, and a copy of the
 * directory must not dial it to find out.
 */
export class PublishedAddress {
  readonly known: Publication;
  /** Stored by 0.2.0: a line that is only another name of the bound address. */
  isStoredAlias = false;
  private readonly io: PublishedAddressIo;
  private readonly self: PeerPoller & { readonly peerPoll: PeerPoll };
  private readonly dataDir: string;
  private readonly scope: Scope;
  private cancelRetry: (() => void) | null = null;

  constructor(
    io: PublishedAddressIo,
    self: PublishedAddress['self'],
    dataDir: string,
    known: Publication,
    scope: Scope,
  ) {
    this.known = known;
    this.scope = scope;
    this.io = io;
    this.self = self;
    this.dataDir = dataDir;
  }

  /** Call for each membership that names this server. `isFirst`: it was in the log at startup. */
  async review(change: LoggedChange, isFirst: boolean): Promise<void> {
    const { own, logged, before } = change;
    const text = addressText(logged);
    const isKnown = isFirst
      ? !this.known.isNew
      : before !== undefined && addressText(before) === text;
    const isStored = text === this.known.stored;
    const mayBePublished = text !== addressText(own) && (isStored || !isKnown);
    const isAlias = mayBePublished && (await this.isAlias(own, logged));
    const isPublished = mayBePublished && !isAlias && (isStored || (await this.test(change)));
    if (this.scope.isEnded) return;
    this.isStoredAlias = isStored && isAlias;
    this.known.line = isPublished ? logged : null;
    if (isPublished && !isStored) await this.save(text);
  }

  private async test({ own, logged, before, moves, mayDial }: LoggedChange): Promise<boolean> {
    if (binds(own, logged)) return !(await this.isLocal(logged));
    // The new mapping need not exist yet.
    if (this.known.line !== null && before !== undefined && !binds(own, before)) return true;
    if (mayDial && (await this.leadsHere(logged))) return true;
    // Not every NAT lets a host reach its own published address.
    return !moves && !(await this.isLocal(logged));
  }

  /** True if both lines bind the same sockets, as an address and its host name do. */
  private async isAlias(own: ServerLine, logged: ServerLine): Promise<boolean> {
    if (hasWildcard(own) || own.addresses.length !== logged.addresses.length) return false;
    for (const other of logged.addresses) {
      const candidates = own.addresses.filter((one) => hasSamePorts(one, other));
      const wanted = candidates.length === 0 ? null : await boundAddress(this.io, other.host);
      if (typeof wanted !== 'string') return false;
      const bound = await Promise.all(candidates.map(({ host }) => boundAddress(this.io, host)));
      if (!bound.includes(wanted)) return false;
    }
    return true;
  }

  private async leadsHere({ addresses }: ServerLine): Promise<boolean> {
    const { serverId, identity, peerPoll } = this.self;
    const peers = addresses.map(({ host, quorumPort: port }) => ({ host, port }));
    const replies = await probeAt(peerPoll, serverId, peers);
    return replies.some((reply) => sameBytes(reply.identity, identity));
  }

  private async isLocal({ addresses }: ServerLine): Promise<boolean> {
    for (const { host } of addresses) if (await isLocalHost(this.io, host)) return true;
    return false;
  }

  private async save(text: string): Promise<void> {
    const { logger } = this.io;
    this.known.stored = text;
    logger.info({ published: text }, 'peers reach this server through a port mapping or NAT');
    await this.write().catch((error: unknown) => {
      logger.warn({ error }, 'cannot store the published address');
    });
  }

  /** Tries again after a failure, because the next start cannot find the answer again. */
  private async write(): Promise<void> {
    const { disk, clock } = this.io;
    this.cancelRetry?.();
    try {
      await writePublishedLine(disk, this.dataDir, this.known.stored);
    } catch (error) {
      const retry = (): void => void this.write().catch(() => {});
      this.cancelRetry = this.scope.after(clock, RETRY_MS, retry);
      throw error;
    }
  }
}

/** True if a server that listens at `own` also listens at the peer addresses of `other`. */
export function binds(own: ServerLine, other: ServerLine): boolean {
  if (!hasWildcard(own)) return addressText(own) === addressText(other);
  return other.addresses.every((theirs) => own.addresses.some((one) => hasSamePorts(one, theirs)));
}

function hasSamePorts(a: ServerAddress, b: ServerAddress): boolean {
  return a.quorumPort === b.quorumPort && a.electionPort === b.electionPort;
}

/** False if the operating system says that this machine has no such address. */
export async function isLocalHost(io: PublishedAddressIo, host: string): Promise<boolean> {
  if (isWildcardHost(host)) return true;
  const result = await boundAddress(io, host);
  return !(result instanceof Error && 'code' in result && NOT_LOCAL.has(String(result.code)));
}

/** The address that listening on `host` binds, or the reason why it cannot be bound. */
async function boundAddress(
  { network }: PublishedAddressIo,
  host: string,
): Promise<string | Error> {
  try {
    const listener = await network.listen({ host, port: 0, backlog: undefined }, () => null);
    await listener.close();
    return listener.address;
  } catch (error) {
    return errorOf(error);
  }
}

function addressText(line: ServerLine): string {
  return printServerLine({
    ...line,
    role: 'participant',
    client: null,
    secureClient: undefined,
  }).replace(/:\w+$/, '');
}
