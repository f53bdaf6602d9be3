import { BUSIEST_ROUTE, TOP_ROUTE } from './busiest.ts';
import { ENSEMBLE_ROUTES } from './ensemble.ts';
import { HISTORY_ROUTE } from './history.ts';
import { LARGEST_ROUTE } from './largest.ts';
import { LISTING_ROUTES } from './listing.ts';
import { LOCKS_ROUTE } from './locks.ts';
import { NODE_ROUTES } from './nodes.ts';
import { RESTRICTIONS_ROUTE } from './restrictions.ts';
import type { Route } from './route.ts';
import { SESSION_ROUTES } from './sessions.ts';
import { STATUS_ROUTE } from './status.ts';
import { SUBTREE_DELETE_ROUTE } from './subtree-delete.ts';
import { SUBTREE_ROUTES } from './subtrees.ts';
import { TENANT_ROUTES } from './tenants.ts';
import { WATCH_ROUTE } from './watch.ts';

export { API_PREFIX } from './route.ts';

/** Each also needs a row in `server/security/access.ts`. */
export const ROUTES: readonly Route[] = [
  ...NODE_ROUTES,
  ...LISTING_ROUTES,
  SUBTREE_DELETE_ROUTE,
  ...SUBTREE_ROUTES,
  WATCH_ROUTE,
  HISTORY_ROUTE,
  ...ENSEMBLE_ROUTES,
  STATUS_ROUTE,
  ...SESSION_ROUTES,
  LOCKS_ROUTE,
  BUSIEST_ROUTE,
  TOP_ROUTE,
  LARGEST_ROUTE,
  ...TENANT_ROUTES,
  RESTRICTIONS_ROUTE,
];
