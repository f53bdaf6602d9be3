import { printable } from '../../base/printable.ts';
import {
  type AffectedClients,
  DEFAULT_TENANT,
  type PathEntry,
  type PolicyDocument,
  type PolicyStatus,
  type PolicySurvey,
} from '../../protocol/policy.ts';
import { bytesText, columns } from '../terminal.ts';

const OTHERS_SHOWN = 10;

export function versionText(version: number): string {
  return `0x${version.toString(16)}`;
}

export function statusText({ version, document, paths, tenants }: PolicyStatus): string {
  if (document === null) return 'There is no tenant policy.\n';
  const entries = document.tenants.some(({ name }) => name === DEFAULT_TENANT)
    ? document.tenants
    : [...document.tenants, { name: DEFAULT_TENANT }];
  const used = new Map(tenants.map((usage) => [usage.name, usage]));
  const tenantRows = entries.map((tenant) => [
    tenant.name + (tenant.dryRun ? ' (dry run)' : ''),
    share(used.get(tenant.name)?.sessions ?? 0, tenant.sessions),
    share(used.get(tenant.name)?.watches ?? 0, tenant.watches),
    ...(['readsPerSecond', 'writesPerSecond'] as const).map((key) =>
      tenant[key] === undefined ? '-' : share(used.get(tenant.name)?.[key] ?? 0, tenant[key]),
    ),
    tenant.members?.map(withoutHash).join(' ') ?? '-',
  ]);
  const pathRows = paths.map(({ path, znodes, bytes }) => {
    const entry = document.paths[path] as PathEntry;
    return [
      path + (entry.dryRun ? ' (dry run)' : ''),
      share(znodes, entry.znodes),
      share(bytes, entry.bytes, bytesText),
      entry.protect ? 'yes' : '-',
      accessText(entry),
    ];
  });
  return [
    `Policy version ${versionText(version)}. Sessions, watches and rates are those of this server.\n`,
    table(['TENANT', 'SESSIONS', 'WATCHES', 'READS/S', 'WRITES/S', 'MEMBERS'], tenantRows),
    table(['PATH', 'ZNODES', 'BYTES', 'PROTECT', 'ACCESS'], pathRows),
  ].join('\n');
}

function share(
  used: number,
  max: number | undefined,
  text: (n: number) => string = String,
): string {
  return max === undefined ? text(used) : `${text(used)} of ${text(max)}`;
}

function withoutHash(member: string): string {
  return member.replace(/^(digest:[^:]*):.*/, '$1');
}

function accessText({ access }: PathEntry): string {
  if (access === undefined) return '-';
  const grants = Object.entries(access).map(([name, letters]) => `${name}:${letters}`);
  return grants.join(' ') || 'nobody';
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return columns([head, ...rows.map((row) => row.map(printable))]);
}

/** A server that is down has no clients, so it matters only while some sessions are not found. */
function isIncomplete({ missing, uncheckedSessions }: PolicySurvey): boolean {
  return missing.length > 0 && uncheckedSessions > 0;
}

export function mayCutOff(survey: PolicySurvey): boolean {
  const clients = survey.impacts.flatMap((impact) => impact.clients);
  return isIncomplete(survey) || clients.some(({ isCutOff }) => isCutOff);
}

export function impactText(survey: PolicySurvey): string {
  const { impacts } = survey;
  const clients = impacts.flatMap(({ server, clients }) =>
    clients.map((one) => ({ ...one, server })),
  );
  const cutOff = clients.filter(({ isCutOff }) => isCutOff);
  const others = clients.filter(({ isCutOff }) => !isCutOff);
  const omitted = impacts.reduce((sum, { omitted }) => sum + omitted, 0);
  const unshown = omitted + Math.max(others.length - OTHERS_SHOWN, 0);
  // Sizes are the same on every server.
  const exceeded = impacts.flatMap(({ server, exceeded }, i) =>
    exceeded
      .filter(({ entry }) => i === 0 || !entry.startsWith('/'))
      .map(({ entry, limit, used, max }) => {
        return [entry, limit, `${used} of ${max}`, entry.startsWith('/') ? 'all' : server];
      }),
  );
  return [
    cutOff.length === 0
      ? `No connected client would be cut off${isIncomplete(survey) ? ' on the servers that answered' : ''}.\n`
      : `These clients would be cut off:\n${clientsTable(cutOff)}`,
    others.length > 0 &&
      `These clients lose open paths in which they have no watch or ephemeral znode:\n${clientsTable(others.slice(0, OTHERS_SHOWN))}`,
    unshown > 0 && `${unshown} more groups of clients lose access.\n`,
    exceeded.length > 0 &&
      `These limits are already exceeded:\n${table(['ENTRY', 'LIMIT', 'USED', 'SERVER'], exceeded)}`,
  ]
    .filter(Boolean)
    .join('\n');
}

function clientsTable(clients: readonly (AffectedClients & { server: string })[]): string {
  const rows = clients.map((one) => [
    one.identities.join(' '),
    one.tenant,
    String(one.connections),
    one.server,
    one.loses.join(' ') || '-',
    one.uses ?? '-',
  ]);
  return table(['IDENTITIES', 'TENANT', 'CONNECTIONS', 'SERVER', 'LOSES', 'USES'], rows);
}

/** What the check could not see, and what a valid policy leaves exposed. */
export function warningsOf({ paths }: PolicyDocument, survey: PolicySurvey): string[] {
  const { importedSessions, uncheckedSessions, missing } = survey;
  return [
    isIncomplete(survey) &&
      `${uncheckedSessions} sessions were not checked, and may be connected to a server that did not answer: ${printable(missing.slice(0, OTHERS_SHOWN).join(', '))}`,
    importedSessions > 0 &&
      `${importedSessions} sessions come from ZooKeeper and have guessable passwords, so any client could close them; restart their applications`,
    paths['/']?.access === undefined &&
      'no entry for / has "access", so paths outside the entries stay open to every client',
  ].filter((warning) => warning !== false);
}
