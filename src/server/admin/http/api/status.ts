import * as z from 'zod';
import { assess } from '../../../health/ensemble/assess.ts';
import type { EnsemblePoll } from '../../../health/ensemble/facts.ts';
import { healthReportOf } from '../../four-letter/health.ts';
import type { ProcessStatus } from '../../process-status.ts';
import type { ApiStatus } from '../api-types.ts';
import { type Route, route } from './route.ts';

const finding = z.object({
  code: z.string(),
  reason: z.string().optional(),
  severity: z.enum(['error', 'warning', 'note']),
  message: z.string(),
  advice: z.string(),
});
const response = z.object({
  status: z.enum(['healthy', 'degraded', 'unavailable']),
  summary: z.string(),
  failuresTolerated: z.int().nullable(),
  findings: z.array(finding).readonly(),
});

export const STATUS_ROUTE: Route = route(
  {
    method: 'GET',
    path: '/status',
    summary: 'Check the ensemble, as `quoll status` does',
    response,
  },
  ({ port }) => assessmentOf(port.status),
);

export async function assessmentOf(status: ProcessStatus): Promise<ApiStatus> {
  const peers = status.phase === 'running' ? status.clients?.peerStatusPoll : null;
  return assess((await peers?.poll('members')) ?? alone(status));
}

/** The server is standalone, or cannot ask its peers because it is starting or stopping. */
function alone(status: ProcessStatus): EnsemblePoll {
  const health = healthReportOf(status);
  return { members: [{ mode: health.mode, service: status.service(), health }], quorum: null };
}
