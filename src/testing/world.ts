import type { Checksums } from '../io/checksums.ts';
import type { Disk } from '../io/disk.ts';
import type { LogFields, Logger } from '../io/logger.ts';
import type { Network } from '../io/network.ts';
import { NodeChecksums } from '../io/node/checksums.ts';
import { NodeSecrets } from '../io/node/crypto/secrets.ts';
import { NodeDisk } from '../io/node/disk.ts';
import { newDirectory, removeDirectory } from '../io/node/files/temporary.ts';
import { NodeNetwork } from '../io/node/network.ts';
import { fieldsText, plainFields } from '../io/plain-fields.ts';
import type { Secrets } from '../io/secrets.ts';

export { realTime } from '../io/node/real-time.ts';

/** The Node.js services that test servers use. Their sockets do not keep the process alive. */
export const world: {
  readonly checksums: Checksums;
  readonly secrets: Secrets;
  readonly network: Network;
  readonly disk: Disk;
  readonly newDirectory: (prefix: string) => Promise<string>;
  readonly removeDirectory: (directory: string) => Promise<void>;
} = {
  checksums: new NodeChecksums(),
  secrets: new NodeSecrets(),
  network: new NodeNetwork({ keepsAlive: false }),
  disk: new NodeDisk(),
  newDirectory,
  removeDirectory,
};

/** Receives each log line of a server. */
export type Log = (line: string) => void;

export function loggerTo(log: Log | undefined, name: string): Logger {
  const say =
    (level: string) =>
    (fields: LogFields, message: string): void => {
      log?.(`${name}: ${level}: ${message}${fieldsText(plainFields(fields))}`);
    };
  return { debug: () => {}, info: say('info'), warn: say('warn'), error: say('error') };
}
