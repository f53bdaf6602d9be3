import {
  EnsembleBootstrap,
  type KnownMember,
  serveBootstrap,
} from '../cluster/bootstrap/ensemble-bootstrap.ts';
import { genesisBody, genesisEntry, membershipIn } from '../cluster/bootstrap/genesis.ts';
import { serveJoining } from '../cluster/bootstrap/joining.ts';
import { type PeerIo, PeerListener } from '../cluster/transport/listener.ts';
import { NonMembers } from '../cluster/transport/non-members.ts';
import {
  configurationIn,
  configurationOf,
  foundingText,
  lineOf,
  peerAddresses,
} from '../cluster/voters.ts';
import type { EnsembleConfig } from '../config/server-config.ts';
import type { Entry } from '../paxos/entry.ts';
import { printEnsemble } from '../protocol/ensemble-text.ts';
import { type Member, type Membership, membershipText } from '../state/membership.ts';
import { loadOrCreateIdentity } from '../storage/identity.ts';
import { chainHash } from '../storage/record.ts';
import type { Beginning, Bootstrap } from './bootstrap.ts';
import type { Io } from './io.ts';
import { MemberPeering } from './member-peering.ts';
import { peerIo } from './peer-io.ts';
import type { Peering, PeeringOptions } from './peering.ts';
import { QuorumPortError } from './system-errors.ts';

/** A member's place among others: who it is, where it listens, whom it knows. */
export class MemberBootstrap implements Bootstrap {
  readonly isOutside = false;
  readonly config: EnsembleConfig;
  readonly identity: Uint8Array;
  readonly listener: PeerListener;
  readonly io: PeerIo;
  readonly line: string;
  readonly strangers: NonMembers = new NonMembers();
  private readonly ports: Io;
  private readonly text: string;
  private founding: EnsembleBootstrap | null = null;

  private constructor(ports: Io, config: EnsembleConfig, identity: Uint8Array) {
    this.ports = ports;
    this.config = config;
    this.identity = identity;
    this.io = peerIo(ports);
    this.listener = new PeerListener(this.io, config.serverId);
    this.line = lineOf(config.servers, config.serverId);
    this.text = foundingText(config);
  }

  get hasOthers(): boolean {
    return this.config.servers.length > 1;
  }

  /** Finds out who this replica is, and opens the port for the others. */
  static async take(ports: Io, config: EnsembleConfig, dataDir: string): Promise<MemberBootstrap> {
    const { disk, checksums, secrets } = ports;
    const fresh = secrets.randomBytes(16);
    const identity = await loadOrCreateIdentity(disk, checksums, dataDir, fresh);
    const place = new MemberBootstrap(ports, config, identity);
    const own = config.servers.find(({ id }) => id === config.serverId)?.addresses[0];
    if (own === undefined) throw new Error(`no server line names server ${config.serverId}`);
    const host = config.quorumListenOnAllIPs ? undefined : own.host;
    try {
      await place.listener.open(host, own.quorumPort);
    } catch (error) {
      throw new QuorumPortError(error, config.serverId);
    }
    return place;
  }

  /**
   * For a replica that has nothing yet: founds the ensemble or finds it. `clusterId` is the one
   * that its directory was formatted for, if a crash came right after.
   */
  async begin(clusterId: Uint8Array | null): Promise<Beginning> {
    const { config, identity, listener, io, line, text, ports } = this;
    const { servers, serverId } = config;
    ports.logger.info({ server: serverId }, 'blank: waits for the other servers');
    const others = peerAddresses(servers, null).filter((peer) => peer.serverId !== serverId);
    const voters = servers.filter(({ role }) => role === 'participant').map(({ id }) => id);
    const options = { io, clock: ports.clock, listener, serverId, identity, line, text };
    this.founding = new EnsembleBootstrap({ ...options, voters, others });
    const entrance = await this.founding.enter();
    const chain = chainHash(ports.checksums);
    if (entrance.kind === 'found') {
      const id = clusterId ?? ports.secrets.randomBytes(16);
      const body = genesisBody(config, id, entrance.identities);
      const configuration = configurationOf(config);
      return { clusterId: id, genesis: genesisEntry(chain, serverId, body), configuration };
    }
    const { clusterId: id, genesis, founder, configuration } = entrance.ensemble;
    const first = genesis === null ? null : genesisEntry(chain, founder, genesis);
    return { clusterId: id, genesis: first, configuration };
  }

  serveBootstrap(
    clusterId: Uint8Array,
    genesis: Entry | null,
    membership: () => Membership | null,
  ): void {
    const { identity, text, listener } = this;
    const slotOne = { founder: genesis?.replica ?? 0, genesis: genesis?.body ?? null };
    const known = () => membership() ?? (genesis === null ? null : membershipIn(genesis));
    const note = () => {
      const present = known();
      // A log that began when its server was alone does not say yet whose it is.
      if (present === null) return null;
      const configuration = configurationIn(present);
      const members = present.members.map(knownMember);
      return { identity, text, ensemble: { clusterId, members, configuration, ...slotOne } };
    };
    serveBootstrap(listener, note, (hello) => this.strangers.note(hello));
    serveJoining(listener, () => {
      const present = known();
      const text = present === null ? printEnsemble(this.config, 0) : membershipText(present);
      return { clusterId, membershipText: text, ...slotOne };
    });
  }

  /** It has been open since the start: members need it. */
  openBulk(): Promise<number> {
    return Promise.resolve(this.listener.port);
  }

  companions(options: PeeringOptions): Peering {
    return new MemberPeering({ ...options, place: this });
  }

  async close(): Promise<void> {
    this.founding?.stop();
    await this.listener.close();
  }
}

function knownMember({ id, identity, role }: Member): KnownMember {
  return { serverId: id, identity, isVoter: role === 'participant' };
}
