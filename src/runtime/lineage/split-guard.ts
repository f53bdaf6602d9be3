import type { Hello } from '../../cluster/transport/hello.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Logger } from '../../io/logger.ts';
import { genesisOf } from '../roles/bootstrap.ts';
import type { LineageInstance } from './own-history.ts';

const SPLIT =
  'possible split brain: another ensemble lists this server as a member; rejecting clients. To rejoin it, run "quoll resolve --keep old"';

/**
 * A server that lost its data, and whose file lists only itself, creates a new ensemble if its
 * former peers cannot reach it in time. It has no ancestor, but must not serve its empty tree once
 * they do.
 */
export class SplitGuard {
  /** Stays set: the other ensemble may still serve when it can no longer reach this server. */
  claimedBy: number | null = null;
  private readonly logger: Logger;
  private readonly config: EnsembleConfig;
  private startedEmpty: Promise<boolean> | null = null;

  constructor(logger: Logger, config: EnsembleConfig) {
    this.logger = logger;
    this.config = config;
  }

  /** A member of another ensemble has opened a consensus connection to this server. */
  async noteForeign({ serverId }: Hello, { replica, storage }: LineageInstance): Promise<void> {
    const { membership } = replica.state;
    if (!this.config.mayHaveGrown || membership?.number !== 1 || membership.members.length > 1)
      return;
    // Rescued data has no genesis entry.
    this.startedEmpty ??= genesisOf(storage).then(
      (entry) => entry !== null,
      () => false,
    );
    if (!(await this.startedEmpty) || this.claimedBy !== null) return;
    this.claimedBy = serverId;
    this.logger.error({ server: serverId }, SPLIT);
  }
}
