import { printable } from '../base/printable.ts';
import type { LogLevel } from '../config/server-config.ts';
import type { LineSink } from '../io/line-sink.ts';
import { AuditLog, type AuditSink } from '../server/audit/audit-log.ts';
import type { Platform } from './io.ts';

type AuditIo = Pick<Platform, 'clock' | 'logger' | 'process'>;

/** Without a file, the records go to the server log. */
export function createAuditLog(file: LineSink | null, logLevel: LogLevel, io: AuditIo): AuditLog {
  const user = new Map(io.process?.environment()).get('user.name') ?? 'quoll';
  return new AuditLog(file === null ? loggerSink(logLevel, io) : fileSink(file, io), user);
}

/** Logs at the configured level, so that a quiet level does not disable the audit log. */
function loggerSink(logLevel: LogLevel, { logger }: AuditIo): AuditSink {
  const level = logLevel === 'debug' ? 'info' : logLevel;
  return { write: (record) => logger[level](record, 'audit'), flush: () => Promise.resolve() };
}

function fileSink(file: LineSink, { clock }: AuditIo): AuditSink {
  return {
    write: (record) => file.write(printable(JSON.stringify({ time: clock.wallMs(), ...record }))),
    flush: () => file.flush(),
  };
}
