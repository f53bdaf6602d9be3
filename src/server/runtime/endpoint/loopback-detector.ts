import { startTask } from '../../../common/io/scheduler.ts';
import { isVoter } from '../../../common/protocol/ensemble-text.ts';
import { isLoopbackHost } from '../../../common/protocol/server-line.ts';
import type { PeerListener } from '../../cluster/transport/listener.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Condition } from '../../health/service-state.ts';
import type { Platform } from '../io.ts';

/**
 * Finds a quorum port that only this machine can reach, as when Debian's /etc/hosts gives the
 * machine's own name the address 127.0.1.1. A proxy may forward to such a port, so the first call
 * of a peer ends the warning.
 */
export class LoopbackBindDetector {
  private readonly listener: Pick<PeerListener, 'address' | 'hasBeenCalled'>;
  readonly stop: () => void;
  private hasRemotePeer = false;

  constructor(
    { serverId, servers, timeouts }: Pick<EnsembleConfig, 'serverId' | 'servers' | 'timeouts'>,
    listener: LoopbackBindDetector['listener'],
    { clock, datagrams }: Pick<Platform, 'clock' | 'datagrams'>,
  ) {
    this.listener = listener;
    const hasOneAddress = servers.find(({ id }) => id === serverId)?.addresses.length === 1;
    const others = servers.filter((one) => one.id !== serverId && isVoter(one));
    const addresses = hasOneAddress ? others.flatMap((one) => one.addresses) : [];
    let next = 0;
    // One name at a time, because a peer's name may not resolve yet, or only slowly.
    const check = (): void => {
      const peer = addresses[next++ % addresses.length];
      if (peer === undefined || this.hasRemotePeer || !this.isUnreached) return;
      // This resolves the name and chooses a route, but sends nothing.
      void datagrams?.addressTowards({ host: peer.host, port: peer.quorumPort }).then(
        (source) => {
          this.hasRemotePeer ||= !isLoopbackHost(source);
        },
        // `unresolved-names` and `bootstrap-blocked` report that.
        () => {},
      );
    };
    this.stop = startTask(clock, 'loopbackCheck', check, timeouts.contactMs);
  }

  get conditions(): Condition[] {
    if (!this.hasRemotePeer || !this.isUnreached) return [];
    return [{ code: 'loopback-address', detail: this.listener.address }];
  }

  private get isUnreached(): boolean {
    return !this.listener.hasBeenCalled && isLoopbackHost(this.listener.address);
  }
}
