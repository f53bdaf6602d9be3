import { ACCIDENT_BUGS } from './accidents.ts';
import { AGING_BUGS } from './aging.ts';
import { ARCHIVE_BUGS } from './archive.ts';
import { BACK_TO_NORMAL_BUGS } from './back-to-normal.ts';
import type { PlantedBug } from './bug.ts';
import { CHANGE_BUGS } from './changes.ts';
import { CHILD_LIST_BUGS } from './child-lists.ts';
import { CONSENSUS_BUGS } from './consensus.ts';
import { HAND_BACK_BUGS } from './hand-back.ts';
import { MEMBERSHIP_BUGS } from './membership.ts';
import { REPLICA_BUGS } from './replica.ts';
import { SESSION_BUGS } from './sessions.ts';
import { SLOWNESS_BUGS } from './slowness.ts';
import { STATE_BUGS } from './state.ts';
import { STORAGE_BUGS } from './storage.ts';
import { TAKE_OVER_BUGS } from './take-over.ts';
import { TENANT_BUGS } from './tenants.ts';
import { VERDICT_BUGS } from './verdicts.ts';
import { WAIT_BUGS } from './waits.ts';

/** Each is planted in its own build. The production code has no switch for any of them. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  ...CONSENSUS_BUGS,
  ...AGING_BUGS,
  ...STORAGE_BUGS,
  ...REPLICA_BUGS,
  ...SESSION_BUGS,
  ...SLOWNESS_BUGS,
  ...STATE_BUGS,
  ...TENANT_BUGS,
  ...WAIT_BUGS,
  ...CHILD_LIST_BUGS,
  ...MEMBERSHIP_BUGS,
  ...ACCIDENT_BUGS,
  ...CHANGE_BUGS,
  ...TAKE_OVER_BUGS,
  ...HAND_BACK_BUGS,
  ...ARCHIVE_BUGS,
  ...BACK_TO_NORMAL_BUGS,
  ...VERDICT_BUGS,
];
