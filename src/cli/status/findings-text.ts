import { commandText } from '../../common/base/command-text.ts';
import { printable } from '../../common/base/printable.ts';
import type { HealthFinding } from '../../server/health/ensemble/findings.ts';
import { paint } from '../terminal.ts';

const COLOURS = { error: 'red', warning: 'yellow', note: 'cyan' } as const;
/** The start of the message for a reason that one server reports. */
const SUBJECT = /^server (\S+)( is not serving)?: /;

/** Prints the advice once for a reason that several servers report, and equal messages as one. */
export function findingsText(findings: readonly HealthFinding[], colours: boolean): string {
  const shared = groupsOf(findings, (one) =>
    one.reason !== undefined && SUBJECT.test(one.message) ? `${one.reason} ${one.advice}` : one,
  );
  return shared.map((group) => groupText(group, colours)).join('');
}

function groupText(group: Group, colours: boolean): string {
  const [{ code, reason = code, severity, advice }] = group;
  const label = paint(colours, COLOURS[severity], severity);
  const lines = groupsOf(group, ({ message }) => message.replace(SUBJECT, '')).map(
    (equal) => `${label}: ${printable(sharedMessage(equal))}\n`,
  );
  return `${lines.join('')}  ${printable(advice)}\n  More: ${commandText`quoll explain ${reason}`}\n`;
}

function sharedMessage(equal: Group): string {
  const [{ message }] = equal;
  if (equal.length === 1) return message;
  const names = equal.map((one) => SUBJECT.exec(one.message)?.[1]).join(', ');
  return message.replace(SUBJECT, (_all, _name, isNotServing) =>
    isNotServing ? `servers ${names} are not serving: ` : `servers ${names}: `,
  );
}

type Group = [HealthFinding, ...HealthFinding[]];

/** In the order of each group's first finding. */
function groupsOf(
  findings: readonly HealthFinding[],
  keyOf: (one: HealthFinding) => unknown,
): Group[] {
  const groups = new Map<unknown, Group>();
  for (const one of findings) {
    const group = groups.get(keyOf(one));
    if (group === undefined) groups.set(keyOf(one), [one]);
    else group.push(one);
  }
  return [...groups.values()];
}
