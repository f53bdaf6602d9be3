import type { ListenOptions } from '../../../common/io/network.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { EnsembleText, NamedServer } from '../../../common/protocol/ensemble-text.ts';
import {
  type ClientAddress,
  clientPartOf,
  type ServerLine,
} from '../../../common/protocol/server-line.ts';
import { type Membership, membershipText } from '../../../core/state/membership.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { PeerNotesStore } from '../admission/peer-notes-store.ts';
import type { PeerListener } from '../transport/listener.ts';
import { quorumSockets } from '../voters.ts';
import { applyChange, sameAddresses, withServerLines } from './config-file.ts';
import {
  binds,
  isLocalHost,
  type PublishedAddress,
  type PublishedAddressIo,
} from './published-address.ts';

interface UpdaterIo extends PublishedAddressIo {
  /** Absent: files are never rewritten. */
  readonly rewriteFile?: (path: string, edit: (bytes: Uint8Array) => Uint8Array) => Promise<void>;
}

/** The client ports of the process. Both methods return the failures to listen. */
interface ClientPorts {
  followSecurePorts(
    configured: ServerLine,
    own: ServerLine,
    logged: ServerLine | undefined,
  ): Error[];
  moveTo(main: ClientAddress | null, extra: ClientAddress | null): Promise<Error[]>;
}

const RETRY_MS = 5_000;

type Memory = Pick<PeerNotesStore, 'trustsLog' | 'ownsLoggedLine' | 'ownLoggedLine'>;

/** Where reconfig has put this server. Its configuration, read at the start, does not have that. */
export interface Placement {
  readonly bound: NamedServer;
  readonly servers: readonly NamedServer[];
  readonly previous: Membership | null;
  readonly logged: NamedServer | undefined;
}

/** Keeps a member's listening sockets and configuration file in step with reconfig. */
export class LocalConfigUpdater {
  /** This server's line, once its quorum addresses are bound. */
  bound: NamedServer;
  private readonly io: UpdaterIo;
  private readonly config: EnsembleConfig;
  private readonly peers: PeerListener;
  private readonly memory: Memory;
  private readonly published: PublishedAddress;
  private readonly configured: NamedServer;
  private servers: readonly NamedServer[];
  private previous: Membership | null = null;
  /** This server's line in the log at startup. A read-only file may have older ports. */
  private logged: NamedServer | undefined;
  private pending: Promise<unknown> = Promise.resolve();
  private cancelRetry: (() => void) | null = null;
  private lastErrors = '';
  private readonly scope: Scope;

  constructor(
    io: UpdaterIo,
    { config, listener }: { readonly config: EnsembleConfig; readonly listener: PeerListener },
    published: PublishedAddress,
    memory: Memory,
    scope: Scope,
    carried?: Placement,
  ) {
    this.scope = scope;
    this.memory = memory;
    this.io = io;
    this.config = config;
    this.peers = listener;
    this.published = published;
    this.servers = config.servers;
    const own = this.ownIn(config.servers);
    if (own === undefined) throw new Error(`no server line names server ${config.serverId}`);
    this.bound = this.configured = own;
    Object.assign(this, carried);
    scope.add(() => this.pending);
  }

  get placement(): Placement {
    const { bound, servers, previous, logged } = this;
    return { bound, servers, previous, logged };
  }

  /** `onMoved` is called if the peer addresses change. */
  follow(membership: Membership | null, clients: ClientPorts, onMoved: () => void): void {
    this.pending = this.pending.then(async () => {
      if (this.scope.isEnded) return;
      if (membership !== null) {
        await this.reviewOwnLine(membership);
        if (this.scope.isEnded) return;
        if (this.config.mayHaveGrown) await this.adopt(membership);
        this.previous = membership;
      }
      const before = this.bound;
      const isBound = await this.listen(clients);
      if (!sameAddresses(before, { ...this.bound, ...clientPartOf(before) })) onMoved();
      this.cancelRetry?.();
      if (isBound) return;
      this.cancelRetry = this.scope.after(this.io.clock, RETRY_MS, () =>
        this.follow(null, clients, onMoved),
      );
    });
  }

  private ownIn(servers: readonly NamedServer[]): NamedServer | undefined {
    return servers.find(({ id }) => id === this.config.serverId);
  }

  private async reviewOwnLine({ members }: Membership): Promise<void> {
    const { previous, config } = this;
    const logged = this.ownIn(members);
    if (logged === undefined) return;
    const own = this.ownIn(this.servers) ?? this.configured;
    const before = this.ownIn(previous?.members ?? []);
    const wasBound =
      before !== undefined && [own, this.logged ?? own].some((one) => binds(one, before));
    const moves = config.mayHaveGrown === true && wasBound;
    const mayDial = this.memory.trustsLog;
    await this.published.review({ own, logged, before, moves, mayDial }, previous === null);
  }

  private async adopt(membership: Membership): Promise<void> {
    const { previous, servers } = this;
    const { hierarchical, version } = membership;
    // A copy's file must not get the addresses of the ensemble that it was copied from.
    const isInherited = (member: NamedServer): boolean =>
      !servers.some(({ id }) => id === member.id) &&
      (previous ?? membership).members.some(
        (old) => old.id === member.id && sameAddresses(old, member),
      );
    const members = membership.members.filter((one) => this.memory.trustsLog || !isInherited(one));
    const own = this.ownIn(members);
    // A learner or a removed server needs its own line to start again.
    if (own === undefined || membership.number === 1) return;
    if (previous === null) this.logged = await this.bindable(own);
    else if (!sameAddresses(own, this.ownIn(previous.members) ?? own)) {
      this.logged = undefined;
      this.memory.ownLoggedLine(this.configured, own);
    }
    const isOutdated =
      previous === null
        ? members.some((member) => !servers.some(({ id }) => id === member.id))
        : membershipText({ ...previous, version }) !== membershipText(membership);
    // Stored by 0.2.0: files in which this server's line kept its address after a change to a name.
    const lacksOwnName = this.published.isStoredAlias && this.memory.trustsLog;
    if (!isOutdated && !lacksOwnName) return;
    const mapped = this.published.known.line === null ? undefined : own.id;
    const before = (previous ?? membership).members.map((member) =>
      lacksOwnName && member.id === own.id ? (this.ownIn(servers) ?? member) : member,
    );
    this.servers = applyChange(servers, before, members, mapped);
    await this.save({ servers: this.servers, hierarchical });
  }

  /** The part of this server's line in the log that is not published by a port mapping or NAT. */
  private async bindable(logged: NamedServer): Promise<NamedServer | undefined> {
    // A copy on the same host would take the ports of its source.
    if (!this.memory.ownsLoggedLine(this.configured)) return undefined;
    if (this.published.known.line !== null && !binds(this.configured, logged)) return undefined;
    for (const part of ['client', 'secureClient'] as const) {
      const host = logged[part]?.host;
      if (host === undefined || host === this.configured[part]?.host) continue;
      if (await isLocalHost(this.io, host)) continue;
      return { ...logged, ...clientPartOf(this.configured) };
    }
    return logged;
  }

  private async save(ensemble: EnsembleText): Promise<void> {
    const { rewriteFile, logger } = this.io;
    const { file } = this.config;
    if (file === undefined || rewriteFile === undefined) return;
    try {
      await rewriteFile(file, (bytes) => withServerLines(bytes, ensemble));
      logger.info({ file }, 'server lines updated after reconfig');
    } catch (error) {
      const message =
        'cannot update the server lines after reconfig; copy them from /zookeeper/config';
      logger.warn({ file, reason: String(error) }, message);
    }
  }

  /** True if every address is bound. */
  private async listen(clients: ClientPorts): Promise<boolean> {
    const { logged, configured } = this;
    const own = this.ownIn(this.servers) ?? configured;
    const errors = await this.peers.listenOn(peerSockets(this.config, own, logged));
    if (errors.length === 0) this.bound = own;
    // Flags may override the client address of the configured line.
    const [moved = null, additional = null] = [own.client, logged?.client ?? null].map((client) =>
      sameAddresses(configured, { ...configured, client }) ? null : client,
    );
    errors.push(...clients.followSecurePorts(configured, own, logged));
    const reason = [...errors, ...(await clients.moveTo(moved, additional))].join('; ');
    if (reason !== '' && reason !== this.lastErrors) {
      this.io.logger.warn(
        { reason },
        "cannot listen on an address of this server's line; retrying",
      );
    }
    this.lastErrors = reason;
    return reason === '';
  }
}

/** The quorum addresses of `own`, and those of the line in the log that have other ports. */
export function peerSockets(
  config: EnsembleConfig,
  own: NamedServer,
  logged: NamedServer | undefined,
): ListenOptions[] {
  const ports = own.addresses.map(({ quorumPort }) => quorumPort);
  const extra = logged?.addresses.filter(({ quorumPort }) => !ports.includes(quorumPort)) ?? [];
  return quorumSockets(config, [...own.addresses, ...extra]);
}
