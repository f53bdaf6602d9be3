import type { Logger } from '../../../common/io/logger.ts';
import type { Peer } from '../../../common/io/network.ts';
import type { PeerPoll } from '../peer-poll.ts';
import { ANY_SERVER } from '../transport/hello.ts';
import type { FoundEnsemble } from './joining.ts';
import { JOINING } from './joining.ts';

const LOG_EVERY_ROUNDS = 4;
const NOT_FOUND =
  'found no ensemble to join yet: use a quorum port (the first port of a server line); a standalone server must be started with --joinable';

/** Polls an observer's join addresses until a member answers. */
export function findEnsemble(
  peerPoll: PeerPoll,
  addresses: readonly Peer[],
  logger: Logger,
): Promise<FoundEnsemble> {
  const peers = [{ serverId: ANY_SERVER, addresses, identity: null }];
  let rounds = 0;
  let logged = '';
  const logReasons = (): void => {
    const reasons = peerPoll
      .read(JOINING, peers)
      .map(({ address, state, refusal }) => [
        `${address.host}:${address.port}`,
        state === 'refused' ? refusal : 'does not answer',
      ]);
    if (reasons.join() !== logged) logger.warn({ asked: Object.fromEntries(reasons) }, NOT_FOUND);
    logged = reasons.join();
  };
  return new Promise((resolve) => {
    const ask = (): void => {
      if (++rounds % LOG_EVERY_ROUNDS === 0) logReasons();
      peerPoll.poll(JOINING, peers, 0, (found) => {
        if (found === null) return;
        stop();
        resolve(found);
      });
    };
    const stop = peerPoll.repeat(ask);
    ask();
  });
}
