import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import type { StartCheck } from '../../cluster/admission/startup-watermarks.ts';
import type { LineageMemory } from '../../cluster/lineage/driver.ts';
import type { Placement } from '../../cluster/reconfig/local-config-updater.ts';
import type { Publication } from '../../cluster/reconfig/published-address.ts';
import type { EndpointMemory } from '../endpoint/endpoint.ts';

/**
 * What a server takes into its next start when it installs a peer's snapshot. It has been running
 * all along, so it neither repeats the waits of a start nor forgets what it has learned since.
 *
 * This is plain data. A reference to a running part would keep the old tree in memory.
 */
export interface Carried extends EndpointMemory {
  /** A dynamic observer has them from its join addresses, which may be down by now. */
  readonly servers?: readonly NamedServer[];
  /** Absent on a dynamic observer. */
  readonly member?: {
    /** See `StartWait`. */
    readonly waitedMs: number;
    readonly startCheck: StartCheck;
    readonly lineage: LineageMemory;
    readonly placement: Placement;
    readonly publication: Publication;
  };
}
