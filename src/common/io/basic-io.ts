import type { Checksums } from './checksums.ts';
import type { Clock } from './clock.ts';
import type { Disk } from './disk.ts';
import type { Logger } from './logger.ts';
import type { Network } from './network.ts';
import type { Secrets } from './secrets.ts';

/** What every platform gives a server. A part picks the members that it uses. */
export interface BasicIo {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly network: Network;
  readonly secrets: Secrets;
  readonly checksums: Checksums;
  readonly logger: Logger;
}
