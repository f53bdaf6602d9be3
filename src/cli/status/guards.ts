import { commandText } from '../../common/base/command-text.ts';
import { printable } from '../../common/base/printable.ts';
import type { GuardInfo } from '../../common/protocol/exact.ts';
import type { SessionList } from '../../server/admin/activity/report.ts';
import { knownSessions } from '../connection/known-sessions.ts';
import { type Target, withSession } from '../connection/target.ts';
import { clientTree } from '../znodes/client-tree.ts';
import type { StatusReport } from './report.ts';

const CODES: readonly string[] = ['subtree-guarded', 'guard-abandoned'];
const TIMEOUTS = { connectTimeoutMs: 5_000, requestTimeoutMs: 5_000 };

export interface GuardStatus extends GuardInfo {
  /** Whether its command has a connection to a server. Null if that is unknown. */
  readonly isConnected: boolean | null;
}

/** `hlth` is open to anyone and has no paths, so this opens a session if there are guards. */
export async function readGuards(
  { findings }: StatusReport,
  target: Target,
): Promise<readonly GuardStatus[]> {
  if (!findings.some(({ code }) => CODES.includes(code))) return [];
  const read = withSession(target, TIMEOUTS, async (zk) => {
    const guards = (await clientTree(zk, 0).announcement())?.guards ?? [];
    const isAnyOpen = guards.some(({ isSessionOpen }) => isSessionOpen);
    const list = isAnyOpen
      ? await knownSessions(zk, async (server) => ({ ...target, server }))
      : null;
    return guards.map((guard) => ({ ...guard, isConnected: isConnected(guard, list) }));
  });
  // The finding stands without the names.
  return read.catch(() => []);
}

function isConnected(
  { session, isSessionOpen }: GuardInfo,
  list: SessionList | null,
): boolean | null {
  if (!isSessionOpen) return false;
  const row = list?.sessions.find(({ id }) => id === session);
  if (row?.client) return true;
  return row !== undefined && list?.missing.length === 0 ? false : null;
}

/** Whether the findings show a guard whose path the ACLs or the tenant policy hide. */
export function hasHiddenGuard({ findings }: StatusReport, guards: readonly GuardInfo[]): boolean {
  return findings.some(({ code }) =>
    code === 'guard-abandoned'
      ? guards.every(({ isSessionOpen }) => isSessionOpen)
      : CODES.includes(code) && guards.length === 0,
  );
}

function holderText({ path, session, isSessionOpen, isConnected }: GuardStatus): string {
  const cure = `Run it again, or "${commandText`quoll undo --release ${path}`}".`;
  if (!isSessionOpen) return `Abandoned: the command has ended. ${cure}`;
  if (isConnected === false) return `Abandoned, unless the command is reconnecting. ${cure}`;
  if (isConnected) return `Running: its session ${session} is connected.`;
  return `Running, or killed in the last 30 s: its session ${session} is open.`;
}

export function guardsText(guards: readonly GuardStatus[], hasHidden: boolean): string {
  const lines = guards.flatMap((guard) => [
    `guard: ${guard.path}, since ${new Date(guard.sinceMs).toISOString()}, by ${guard.label}`,
    `  ${holderText(guard)}`,
  ]);
  if (hasHidden)
    lines.push(
      'guard: an ACL or the tenant policy hides its path from this client',
      "  Run quoll status with --data-dir DIR on a server's machine, or with the",
      '  credentials of the super user or of the tenant.',
    );
  return lines.map((line) => `${printable(line)}\n`).join('');
}
