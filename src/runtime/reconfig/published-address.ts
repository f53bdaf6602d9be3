import { type Prober, Probes } from '../../cluster/reconciler/probe.ts';
import { sameId } from '../../cluster/transport/hello.ts';
import {
  hasWildcard,
  isWildcardHost,
  printServerLine,
  type ServerLine,
} from '../../protocol/server-line.ts';
import { writePublishedLine } from '../../storage/published-line.ts';
import type { Io } from '../io.ts';

const NOT_LOCAL = new Set(['EADDRNOTAVAIL', 'ENOTFOUND']);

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

/**
 * Knows whether this server's line in the log is a published one, which leads here through a port
 * mapping or NAT. Such a line is advertised but never bound. The answer is stored: after a restart
 * it looks like a line that reconfig has changed while the file was read-only, and a copy of the
 * directory must not dial it to find out.
 */
export class PublishedAddress {
  /** The line in the log, if it is a published one. */
  line: ServerLine | null = null;
  private readonly io: Io;
  private readonly self: Prober;
  private readonly dataDir: string;
  private readonly probes: Probes;
  private stored = '';
  private isNew = false;
  private isStopped = false;

  constructor(io: Io, self: Prober, dataDir: string) {
    this.io = io;
    this.self = self;
    this.dataDir = dataDir;
    this.probes = new Probes(self, io.clock);
  }

  /** `isNew`: the server has just found its ensemble, so the addresses in the log are no other's. */
  load(stored: string, isNew: boolean): void {
    this.stored = stored;
    this.isNew = isNew;
  }

  /** Call for each membership that names this server. `isFirst`: it was in the log at startup. */
  async review(change: LoggedChange, isFirst: boolean): Promise<void> {
    const { own, logged, before } = change;
    const text = addressText(logged);
    const isKnown = isFirst ? !this.isNew : before !== undefined && addressText(before) === text;
    const isPublished =
      text !== addressText(own) &&
      (text === this.stored || (!isKnown && (await this.test(change))));
    if (this.isStopped) return;
    this.line = isPublished ? logged : null;
    if (isPublished && text !== this.stored) await this.save(text);
  }

  stop(): void {
    this.isStopped = true;
    this.probes.stop();
  }

  private async test({ own, logged, before, moves, mayDial }: LoggedChange): Promise<boolean> {
    if (binds(own, logged)) return !(await this.isLocal(logged));
    // The new mapping need not exist yet.
    if (this.line !== null && before !== undefined && !binds(own, before)) return true;
    if (mayDial && (await this.leadsHere(logged))) return true;
    // Not every NAT lets a host reach its own published address.
    return !moves && !(await this.isLocal(logged));
  }

  private async leadsHere({ addresses }: ServerLine): Promise<boolean> {
    const { serverId, identity } = this.self;
    const peers = addresses.map(({ host, quorumPort: port }) => ({ host, port }));
    const replies = await this.probes.ask(serverId, peers);
    return replies.some((reply) => sameId(reply.identity, identity));
  }

  private async isLocal({ addresses }: ServerLine): Promise<boolean> {
    for (const { host } of addresses) if (await isLocalHost(this.io, host)) return true;
    return false;
  }

  private async save(text: string): Promise<void> {
    const { disk, logger } = this.io;
    this.stored = text;
    logger.info({ published: text }, 'peers reach this server through a port mapping or NAT');
    await writePublishedLine(disk, this.dataDir, text).catch((error: unknown) => {
      logger.warn({ error }, 'cannot store the published address');
    });
  }
}

/** True if a server that listens at `own` also listens at the peer addresses of `other`. */
export function binds(own: ServerLine, other: ServerLine): boolean {
  if (!hasWildcard(own)) return addressText(own) === addressText(other);
  return other.addresses.every(({ quorumPort, electionPort }) =>
    own.addresses.some((one) => one.quorumPort === quorumPort && one.electionPort === electionPort),
  );
}

/** False if the operating system says that this machine has no such address. */
export async function isLocalHost({ network }: Io, host: string): Promise<boolean> {
  if (isWildcardHost(host)) return true;
  try {
    await (await network.listen({ host, port: 0, backlog: undefined }, () => null)).close();
    return true;
  } catch (error) {
    return !(error instanceof Error && 'code' in error && NOT_LOCAL.has(String(error.code)));
  }
}

function addressText(line: ServerLine): string {
  return printServerLine({ ...line, role: 'participant', client: null }).replace(/:\w+$/, '');
}
