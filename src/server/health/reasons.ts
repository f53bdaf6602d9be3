import { type LimitReasonCode, limitReasons } from './limits.ts';
import { ARCHIVE } from './reasons/archive.ts';
import { CLIENTS } from './reasons/clients.ts';
import { DISKS } from './reasons/disks.ts';
import { ELECTIONS } from './reasons/elections.ts';
import { MEMBERSHIP } from './reasons/membership.ts';
import { REPLICATION } from './reasons/replication.ts';
import type { Row } from './reasons/row.ts';
import { SECURITY } from './reasons/security.ts';

export type ReasonCode =
  | keyof typeof REPLICATION
  | keyof typeof ELECTIONS
  | keyof typeof MEMBERSHIP
  | keyof typeof SECURITY
  | keyof typeof DISKS
  | keyof typeof ARCHIVE
  | keyof typeof CLIENTS
  | LimitReasonCode;

/** Every reason why a server does not fully serve or needs an operator, with its effects. */
export const REASONS: Readonly<Record<ReasonCode, Row>> = {
  ...REPLICATION,
  ...ELECTIONS,
  ...MEMBERSHIP,
  ...SECURITY,
  ...DISKS,
  ...ARCHIVE,
  ...CLIENTS,
  ...limitReasons(),
};

/** The codes whose rows match. They are strings, because a later version may report others. */
export function codesWhere(matches: (row: Row) => unknown): readonly string[] {
  return Object.entries(REASONS).flatMap(([code, row]) => (matches(row) ? code : []));
}

/** The reason changes nothing that a server does, so `ConditionSampler` may compute it. */
export function onlyInforms(code: ReasonCode): boolean {
  const { clients, acceptsWrites, countsForQuorum, delaysSessions } = REASONS[code];
  return clients === 'served' && acceptsWrites && countsForQuorum && delaysSessions !== true;
}
