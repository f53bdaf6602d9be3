import { REASONS } from '../reasons.ts';
import { type Reason, reasonText } from '../service-state.ts';
import { FINDINGS } from './findings.ts';

export interface HealthFinding {
  /** A key of `FINDINGS`, or the finding of a reason that a server reports. */
  readonly code: string;
  /** The code of that reason. */
  readonly reason?: string;
  readonly severity: 'error' | 'warning' | 'note';
  readonly message: string;
  readonly advice: string;
}

export function finding(code: keyof typeof FINDINGS, message: string): HealthFinding {
  const [severity, advice] = FINDINGS[code];
  return { code, severity, message, advice };
}

/** A later version may report a reason that this one does not know. */
export function isReplicated({ code }: Reason): boolean {
  return Object.hasOwn(REASONS, code) && REASONS[code].isReplicated === true;
}

export function reasonFinding(name: string | null, reason: Reason): HealthFinding {
  const { finding: code, advice } = reason;
  const subject = code === 'not-serving' ? `${name} is not serving` : name;
  return {
    code,
    reason: reason.code,
    severity: severityOf(reason),
    message: subject === null ? reasonText(reason) : `${subject}: ${reasonText(reason)}`,
    advice,
  };
}

function severityOf({ code, severity }: Reason): HealthFinding['severity'] {
  // An ensemble can run near a limit for months, and restart scripts wait for exit code 0.
  if (code.endsWith('-nearly-full')) return 'note';
  // The code of a later version has no row.
  return REASONS[code]?.findingSeverity ?? severity;
}
