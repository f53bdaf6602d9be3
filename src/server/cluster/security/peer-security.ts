import { assert } from '../../../common/base/assert.ts';
import type { BasicIo } from '../../../common/io/basic-io.ts';
import type { Ciphers } from '../../../common/io/ciphers.ts';
import type { Network, Stream } from '../../../common/io/network.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type {
  PeerHandshake,
  QuorumPeers,
  TransportSecurity,
} from '../../../common/io/transport-security.ts';
import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import { isWildcardHost } from '../../../common/protocol/server-line.ts';
import type { Membership } from '../../../core/state/membership.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { RefusalLog } from '../../refusals/log.ts';
import { HOST_REFUSAL } from '../transport/auth-failure-tracker.ts';
import type { Hello } from '../transport/hello.ts';
import type { KeyFile } from '../transport/key-file.ts';
import type { PeerAuthorizer } from '../transport/listener.ts';
import { traitsOf } from '../transport/purposes.ts';
import { authenticatedNetwork } from './authenticated-network.ts';
import {
  GossipKeyExchange,
  type GossipKeyExchangeOptions,
  type MemberAddress,
} from './key-exchange.ts';
import { KeyRing } from './key-ring.ts';
import { NewCredentialsCheck } from './new-credentials-check.ts';

/** The key that stands for plaintext. */
const PLAIN = new Uint8Array(0);

export interface PeerSecurityIo extends Pick<BasicIo, 'clock' | 'secrets' | 'logger'> {
  readonly security: TransportSecurity;
  readonly ciphers: Ciphers;
  readonly keyFile?: KeyFile;
}

type Config = Pick<ServerConfig, 'quorumTls' | 'quorumAuth'>;
type KeyListener = (keys: readonly Uint8Array[]) => void;

/** The members in the log. Both facts may change while the server runs. */
interface LoggedMembers {
  readonly membership: () => Membership | null;
  /** Whether their addresses may be dialled. */
  readonly trustsLog: () => boolean;
}

/** Applies `sslQuorum` and `quorum.auth.*` to the quorum port and to gossip. */
export class PeerSecurity implements PeerAuthorizer, QuorumPeers {
  readonly ring: KeyRing;
  private readonly config: Config;
  private readonly io: PeerSecurityIo;
  private readonly isDialled: boolean;
  private readonly refusalLog: RefusalLog;
  private readonly listeners = new Set<KeyListener>();
  /** Null until `start`. A take-over tries its credentials before that. */
  private servers: (() => readonly NamedServer[]) | null = null;
  /** Null until the log has been recovered. */
  private log: LoggedMembers | null = null;
  private readonly scope: Scope;
  private exchange: GossipKeyExchange | null = null;
  private check: NewCredentialsCheck | null = null;

  constructor(config: Config, io: PeerSecurityIo, scope: Scope, ring?: KeyRing) {
    this.scope = scope;
    this.config = config;
    this.io = io;
    this.isDialled = [config.quorumTls, config.quorumAuth].some((layer) => layer?.isDialled);
    this.ring = ring ?? new KeyRing(io.clock, io.secrets);
    this.refusalLog = new RefusalLog(io.clock, io.logger);
    io.security.setPeers(this);
    if (io.keyFile !== undefined) scope.add(io.keyFile.onKeys(() => this.notify()));
  }

  /** Gossip's keys. The first encrypts. Plaintext passes only if every protection allows it. */
  get keys(): Uint8Array[] {
    const { quorumTls, quorumAuth } = this.config;
    const fromFile = this.io.keyFile?.keys ?? [PLAIN];
    const useRing = this.isDialled && fromFile[0]?.length === 0;
    const keys = useRing ? [...this.ring.keys, ...fromFile] : [...fromFile, ...this.ring.keys];
    const isRequired = quorumTls?.isRequired || quorumAuth?.isRequired;
    return isRequired ? keys.filter(({ length }) => length > 0) : keys;
  }

  get dialsTls(): boolean {
    return this.config.quorumTls?.isDialled ?? false;
  }

  get memberHosts(): string[] {
    return this.members().map(({ host }) => host);
  }

  get failingPeers(): readonly number[] {
    return this.check?.failingPeers ?? [];
  }

  credentialsChanged(): void {
    this.check?.credentialsChanged();
  }

  onKeys(listener: KeyListener): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** With `alwaysSecure` it dials securely even in the first stage of a rollout. */
  network(plain: Network, alwaysSecure: boolean): Network {
    const { quorumTls, quorumAuth } = this.config;
    const { security, ciphers, secrets } = this.io;
    const isForced = alwaysSecure && !this.isDialled;
    const tls = security.quorumTls?.network ?? plain;
    const dialler = isForced || quorumTls?.isDialled ? tls : plain;
    const network: Network = {
      listen: (...args) => tls.listen(...args),
      connect: (...args) => dialler.connect(...args),
    };
    const initial = security.quorumAuth;
    if (quorumAuth === null || initial === null) return network;
    return authenticatedNetwork(network, {
      ciphers,
      secrets,
      get handshake(): PeerHandshake {
        return security.quorumAuth ?? initial;
      },
      isDialled: isForced || quorumAuth.isDialled,
      isRequired: quorumAuth.isRequired,
      onFailure: (peer, reason) => this.refusalLog.note('peer-auth-failed', peer, { reason }),
    });
  }

  /** Call before the listener opens. */
  start(
    role: Pick<GossipKeyExchangeOptions, 'io' | 'listener' | 'serverId' | 'isDynamic'>,
    servers: () => readonly NamedServer[],
  ): void {
    const { scope, ring } = this;
    const { clock } = this.io;
    this.servers = servers;
    this.check = scope.own(new NewCredentialsCheck({ ...role, clock }));
    this.exchange = scope.own(
      new GossipKeyExchange({
        ...role,
        clock,
        ring,
        monitor: this.check,
        members: () => this.members(this.log?.trustsLog() === true),
        onChange: () => this.notify(),
      }),
    );
    // The log pin may still dial through `network`, which must not keep the state in memory.
    scope.add(() => (this.servers = this.log = this.check = this.exchange = null));
  }

  follow(log: LoggedMembers): void {
    this.log = log;
    this.exchange?.subscribe();
  }

  /** A trusted certificate is not a role: to act as a member, it must name that member's host. */
  authorize({ serverId, purpose }: Hello, stream: Stream): string | null {
    // Without the server lines, no id would have an owner, and any certificate would pass.
    assert(this.servers !== null, 'the quorum port has opened before its security has started');
    const matchesHost = stream.credentials?.matchesHost;
    const isChecked =
      this.io.security.quorumTls?.verifiesCallers && !traitsOf(purpose).isForObservers;
    if (!isChecked || matchesHost === undefined) return null;
    const hosts = this.members().flatMap((one) => (one.serverId === serverId ? [one.host] : []));
    const isMatch = hosts.some((host) => matchesHost(host) || host === stream.remoteAddress);
    if (isMatch || hosts.length === 0) return null;
    return `${HOST_REFUSAL} ${hosts[0]}, the host of server ${serverId}; correct the certificate or the server line`;
  }

  /** From both the files and the log, which differ while a server moves. */
  private members(withLog = true): MemberAddress[] {
    const logged = withLog ? (this.log?.membership()?.members ?? []) : [];
    return [...(this.servers?.() ?? []), ...logged].flatMap(({ id, addresses }) =>
      addresses
        .filter(({ host }) => !isWildcardHost(host))
        .map(({ host, quorumPort }) => ({ serverId: id, host, port: quorumPort })),
    );
  }

  private notify(): void {
    for (const listener of this.listeners) listener(this.keys);
  }
}
