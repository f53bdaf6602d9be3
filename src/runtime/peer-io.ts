import { EncryptedNetwork } from '../cluster/transport/encrypted-network.ts';
import type { PeerIo } from '../cluster/transport/listener.ts';
import type { Network } from '../io/network.ts';
import { Turn } from '../replica/turn.ts';
import type { Io } from './io.ts';

/** What connections to other replicas are made of: sealed, where servers share a key. */
export function peerIo(ports: Io): PeerIo {
  const { checksums, logger, clock, levelSupported } = ports;
  const nowMs = (): number => clock.monotonicMs();
  const network = sealed(ports, nowMs);
  return { network, checksums, turn: new Turn(clock), logger, nowMs, level: levelSupported };
}

function sealed(ports: Io, nowMs: () => number): Network {
  const { keyFile, ciphers, network, checksums, secrets, logger } = ports;
  if (keyFile === undefined) return network;
  if (ciphers === undefined) throw new Error('gossip.keyFile: this process can not encrypt');
  const { keys } = keyFile;
  const sealing = { network, ciphers, checksums, secrets, logger, nowMs, keys };
  const wrapped = new EncryptedNetwork(sealing);
  keyFile.onKeys((changed) => wrapped.setKeys(changed));
  return wrapped;
}
