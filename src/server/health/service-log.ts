import type { Logger } from '../../common/io/logger.ts';
import { REASONS } from './reasons.ts';
import type { Reason, ServiceState } from './service-state.ts';

/** Logs when a reason begins and ends, unless the part that causes it has its own log message. */
export class ServiceStateLogger {
  private readonly logger: Logger;
  private logged: readonly Reason[] = [];

  constructor(logger: Logger) {
    this.logger = logger;
  }

  update({ reasons }: ServiceState): void {
    const { logger, logged } = this;
    const current = reasons.filter(({ code }) => REASONS[code].isLogged);
    for (const { code, severity, detail, servers, advice } of without(current, logged)) {
      const { message } = REASONS[code];
      const fields = { reason: code, detail, servers, advice };
      if (severity === 'note') logger.info(fields, message);
      else logger.warn(fields, message);
    }
    for (const { code } of without(logged, current))
      logger.info({ reason: code }, 'condition ended');
    this.logged = current;
  }
}

function without(reasons: readonly Reason[], others: readonly Reason[]): Reason[] {
  return reasons.filter(({ code }) => !others.some((other) => other.code === code));
}
