import { isVoterIn } from '../../../core/paxos/configuration.ts';
import type { Controls } from '../../admin/status.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Snapshotter } from '../../replica/snapshotter.ts';
import type { Platform } from '../io.ts';
import type { MemberPeers } from './peering.ts';

interface ControlsOptions {
  readonly io: Pick<Platform, 'logger'>;
  readonly replica: Replica;
  readonly member: MemberPeers | null;
  readonly snapshotter: Snapshotter;
}

/** What the four-letter words may ask of a replica instance. A word cannot wait for the result. */
export function createControls(options: ControlsOptions): Controls {
  const { io, replica, member, snapshotter } = options;
  let isTransferring = false;
  return {
    requestSnapshot: () => {
      const slot = replica.state.slot + (replica.isApplying ? 1 : 0);
      void snapshotter.ensure({ need: 'requested', slot });
      return slot;
    },
    transferLeadership: (to) => {
      const transfer = member?.leaderTransfer;
      if (!transfer || (to !== null && !isVoterIn(replica.paxos.status.configuration, to)))
        return false;
      if (isTransferring) return true;
      isTransferring = true;
      void transfer.run(to).then((result) => {
        isTransferring = false;
        if (typeof result === 'string') {
          io.logger.warn({ to, reason: result }, 'leadership was not transferred');
        }
      });
      return true;
    },
  };
}
