import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import type { StartCheck } from '../../cluster/admission/startup-watermarks.ts';
import type { LineageMemory } from '../../cluster/lineage/driver.ts';
import type { Placement } from '../../cluster/reconfig/local-config-updater.ts';
import type { Publication } from '../../cluster/reconfig/published-address.ts';
import type { KeyRing } from '../../cluster/security/key-ring.ts';
import type { EndpointMemory } from '../endpoint/endpoint.ts';
import type { RolePlan } from './plan.ts';

/**
 * What a server takes into its next start when it installs a peer's snapshot. It has been running
 * all along, so it neither repeats the waits and refusals of a start nor forgets what it has
 * learned since.
 *
 * This is only data. A reference to a running part would keep the old tree in memory.
 */
export interface Carried extends RoleMemory {
  readonly role: RolePlan;
  /** Absent without TLS or SASL between servers. */
  readonly keyRing: KeyRing | undefined;
}

/** The part of it that only the role's procedure knows. */
export interface RoleMemory extends EndpointMemory {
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
