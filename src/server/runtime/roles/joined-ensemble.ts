import { addressText } from '../../../common/base/format.ts';
import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import type { JoinAddress } from '../../../common/protocol/join-address.ts';
import { findEnsemble } from '../../cluster/bootstrap/find-ensemble.ts';
import type { FoundEnsemble } from '../../cluster/bootstrap/joining.ts';
import type { PeerPoll } from '../../cluster/peer-poll.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { writeJoined } from '../../storage/directory/joined.ts';
import type { Lifetime } from '../startup/lifetime.ts';

/** Follows new join addresses until they have led to the members in the log. Not an address. */
const UNCONFIRMED = '# not confirmed by the log';

/** What a dynamic observer knows of its ensemble apart from the log. */
export class JoinedEnsemble {
  /** The join addresses, as the directory stores them. */
  readonly lines: readonly string[];
  /** As a join address last reported them. */
  servers: readonly NamedServer[];
  /** False until the join addresses have led to the members that the log names. */
  trustsLog: boolean;
  private readonly life: Lifetime;
  private readonly addresses: readonly JoinAddress[];
  private readonly serverId: number;

  constructor(life: Lifetime, addresses: readonly JoinAddress[], serverId: number) {
    this.life = life;
    this.addresses = addresses;
    this.serverId = serverId;
    this.lines = addresses.map(addressText);
    this.servers = life.carried?.servers ?? [];
    this.trustsLog = this.lines.join() === life.found.joined?.join();
  }

  get config(): EnsembleConfig {
    const { serverId, servers } = this;
    const { addresses: _, ...settings } = this.life.config.join;
    const quorums = { hierarchical: false, electionQuorumSize: 0, writeQuorumSize: 0 };
    return { ...settings, ...quorums, serverId, servers };
  }

  /** Writes only on a change, so that the server also starts on a full disk. */
  async markIfChanged(): Promise<void> {
    const { io, config, found } = this.life;
    const marked = [...this.lines, UNCONFIRMED];
    if (!this.trustsLog && marked.join() !== found.joined?.join())
      await writeJoined(io.disk, config.dataDir, marked);
  }

  /** Gets the members from the first join address that answers. */
  async find(peerPoll: PeerPoll): Promise<FoundEnsemble> {
    const found = await findEnsemble(peerPoll, this.addresses, this.life.io.logger);
    this.servers = found.servers;
    return found;
  }

  trustLog(): void {
    const { io, config, scope } = this.life;
    this.trustsLog = true;
    const saved = writeJoined(io.disk, config.dataDir, this.lines).catch((error: unknown) =>
      io.logger.warn({ error }, 'cannot save the join addresses'),
    );
    scope.add(() => saved);
  }
}
