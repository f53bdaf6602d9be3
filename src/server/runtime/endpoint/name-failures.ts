import { systemCodesOf } from '../../../common/base/error-of.ts';
import type { Network } from '../../../common/io/network.ts';

const NAME_ERRORS = ['ENOTFOUND', 'EAI_AGAIN', 'EAI_FAIL'];
/** The most failed host names that are kept. Peers may announce any number of names. */
const HOSTS_MAX = 1_024;

/** Keeps in `hosts` the names that did not resolve when they were last dialled. */
export function notingNameFailures(network: Network, hosts: Set<string>): Network {
  return {
    listen: (...args) => network.listen(...args),
    connect: (peer, open, failed, reached) =>
      network.connect(
        peer,
        (stream) => {
          hosts.delete(peer.host);
          return open(stream);
        },
        (error) => {
          if (!systemCodesOf(error).some((code) => NAME_ERRORS.includes(code)))
            hosts.delete(peer.host);
          else if (hosts.size < HOSTS_MAX) hosts.add(peer.host);
          failed(error);
        },
        reached,
      ),
  };
}
