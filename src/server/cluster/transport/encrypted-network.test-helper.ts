import { type Logger, silentLogger } from '../../../common/io/logger.ts';
import type { Network } from '../../../common/io/network.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeCiphers } from '../../../common/io/node/crypto/ciphers.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { RefusalLog } from '../../refusals/log.ts';
import { EncryptedNetwork } from './encrypted-network.ts';

/** The network of a server whose file has these keys. */
export function encryptedWith(
  keys: readonly Uint8Array[],
  network: Network,
  logger: Logger = silentLogger,
): EncryptedNetwork {
  return new EncryptedNetwork({
    network,
    keys,
    refusalLog: new RefusalLog({ monotonicMs: () => 0 }, logger),
    ciphers: new NodeCiphers(),
    checksums: new NodeChecksums(),
    secrets: new NodeSecrets(),
  });
}
