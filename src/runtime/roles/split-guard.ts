import { type Hello, Purpose } from '../../cluster/transport/hello.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { genesisOf } from './bootstrap.ts';
import type { PeeringOptions } from './peering.ts';

const SPLIT =
  'possible split brain: another ensemble lists this server as a member; rejecting clients. To rejoin it, remove <dataDir>/quoll and restart with all its server lines';

/**
 * A server that lost its data, and whose file lists only itself, creates a new ensemble if its
 * former peers cannot reach it in time. It must not serve the empty tree once they do.
 */
export class SplitGuard {
  /** Stays set: the other ensemble may still serve when it can no longer reach this server. */
  isSplit = false;
  private readonly options: PeeringOptions;
  private readonly config: EnsembleConfig;
  private startedEmpty: Promise<boolean> | null = null;

  constructor(options: PeeringOptions, config: EnsembleConfig) {
    this.options = options;
    this.config = config;
  }

  /** A member of another ensemble has dialled this server by its id. */
  async noteForeign({ purpose, serverId }: Hello): Promise<void> {
    const { io, storage, membership } = this.options;
    const current = membership();
    if (purpose !== Purpose.messages || !this.config.mayHaveGrown) return;
    if (current?.number !== 1 || current.members.length > 1) return;
    // Rescued data has no genesis entry, and is right to ignore the old members.
    this.startedEmpty ??= genesisOf(storage).then(
      (entry) => entry !== null,
      () => false,
    );
    if (!(await this.startedEmpty)) return;
    if (!this.isSplit) io.logger.error({ server: serverId }, SPLIT);
    this.isSplit = true;
  }
}
