import type { ServerLargeMessage } from '../../admin/activity/report.ts';
import { printable } from '../../base/printable.ts';
import { readFile } from '../../io/node/process/machine.ts';
import type { LargeMessageKind } from '../../server/monitoring/large-messages.ts';
import { connectOnce } from '../connection/connect-once.ts';
import { isOperator } from '../connection/known-sessions.ts';
import type { ConnectionSettings } from '../connection/load.ts';
import { OperatorClient } from '../connection/operator.ts';
import type { OperatorTarget } from '../connection/operator-options.ts';
import type { StatusReport } from './report.ts';

const CODES: readonly string[] = ['large-reply', 'large-request'];
const TIMEOUTS = { connectTimeoutMs: 5_000, requestTimeoutMs: 5_000 };
const LINES_MAX = 10;

/** Failures first. */
const LABELS: Readonly<Record<LargeMessageKind, string>> = {
  closed: 'disconnected after a large reply',
  refused: 'refused request',
  reply: 'large reply',
  request: 'large request',
};

/** `hlth` is open to anyone and has no paths. Only an operator gets them, with another request. */
export async function readLargeMessages(
  { findings, status }: StatusReport,
  { server, token }: { readonly server: string; readonly token: string | null },
  connection: ConnectionSettings,
  target: OperatorTarget,
): Promise<readonly ServerLargeMessage[]> {
  if (status === 'unavailable' || !findings.some(({ code }) => CODES.includes(code))) return [];
  const hasCertificate = (target.tlsCert ?? target.tlsDefaults) !== undefined;
  if (token === null && !connection.authentication.auth?.length && !hasCertificate) return [];
  // The finding stands without the names.
  const zk = await connectOnce(server, connection, TIMEOUTS).catch(() => null);
  if (zk === null) return [];
  try {
    if (token !== null) await zk.addAuth('local', token);
    // A refused request would be audited as a failed login.
    if (!(await isOperator(zk))) return [];
    const operator = new OperatorClient(
      { ...target, server: zk.server ?? server },
      { ...connection, readFile },
    );
    const messages = await operator.send({ command: 'large-messages' });
    const rank = ({ kind }: ServerLargeMessage): number => Object.keys(LABELS).indexOf(kind);
    return messages.toSorted((a, b) => rank(a) - rank(b) || b.bytes - a.bytes);
  } catch {
    return [];
  } finally {
    await zk.close();
  }
}

export function largeMessagesText(messages: readonly ServerLargeMessage[]): string {
  const lines = messages.slice(0, LINES_MAX).map((message) => {
    const { kind, operation, path, bytes, from, session, server } = message;
    const client = session === null ? from : `${from} (session ${session})`;
    return `${LABELS[kind] ?? kind}: ${operation} ${path}, ${bytes} bytes, client ${client} of server ${server}`;
  });
  if (messages.length > LINES_MAX) lines.push(`--json lists ${messages.length - LINES_MAX} more.`);
  return lines.map((line) => `${printable(line)}\n`).join('');
}
