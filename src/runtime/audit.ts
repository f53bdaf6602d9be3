import type { ServerConfig } from '../config/server-config.ts';
import { AuditLog, type AuditSink } from '../server/audit/audit-log.ts';
import type { Io } from './io.ts';

/** Adds the audit log, if it is enabled. */
export function withAuditLog(config: ServerConfig, io: Io): Io {
  if (config.audit === null) return io;
  const user = new Map(io.process?.environment()).get('user.name') ?? 'quoll';
  return { ...io, audit: new AuditLog(sinkOf(config, io), user) };
}

function sinkOf({ logLevel }: ServerConfig, { auditFile, clock, logger }: Io): AuditSink {
  if (auditFile === undefined) {
    // A quiet log level must not disable the audit log.
    const level = logLevel === 'debug' ? 'info' : logLevel;
    return { write: (record) => logger[level](record, 'audit'), flush: () => Promise.resolve() };
  }
  return {
    write: (record) => auditFile.write(JSON.stringify({ time: clock.wallMs(), ...record })),
    flush: () => auditFile.flush(),
  };
}
