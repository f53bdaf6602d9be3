import type { VNode } from 'preact';
import type { ApiUsage, PolicyUsage, Restrictions } from '../../admin/http/api-types.ts';
import { sizeLimitText } from '../../base/size-units.ts';
import { formatBytes, formatCount, formatDuration, printable } from '../format.ts';
import { useApi } from '../resource.ts';
import { Badge, Card, Loaded, Note, PageHeader, PathLink, Table } from '../ui/parts.tsx';

/** The share at which the alert fires. */
const WARNING_SHARE = 0.8;
/** Rendering thousands of rows at each refresh would make the page unresponsive. */
const ROWS_MAX = 500;

function shareOf({ used, limit }: ApiUsage): number {
  return limit === null ? 0 : limit === 0 ? 1 : used / limit;
}

function Meter({ of, isSize = false }: { of: ApiUsage; isSize?: boolean }): VNode {
  const { used, limit } = of;
  const format = isSize ? formatBytes : formatCount;
  if (limit === null) return <td>{format(used)}</td>;
  // A policy may have another unit, or more digits.
  const exact = isSize ? sizeLimitText(limit) : format(limit);
  const share = shareOf(of);
  const tone = share >= 1 ? 'bad' : share >= WARNING_SHARE ? 'warning' : 'good';
  return (
    <td>
      {format(used)} of {format(limit)} <Badge tone={tone}>{Math.floor(100 * share)} %</Badge>
      {exact !== format(limit) && <small>limit in the policy: {exact}</small>}
    </td>
  );
}

function Rate({ of }: { of: ApiUsage | null }): VNode {
  return of === null ? <td>no limit</td> : <Meter of={of} />;
}

function Tenants({ tenants }: PolicyUsage): VNode {
  return (
    <Card title="Tenants on this server">
      <Table columns={['Tenant', 'Sessions', 'Watches', 'Reads/s', 'Writes/s']}>
        {tenants.map(({ name, sessions, watches, readsPerSecond, writesPerSecond, dryRun }) => (
          <tr key={name}>
            <td>
              {name} {dryRun && <Badge tone="neutral">dry run</Badge>}
            </td>
            <Meter of={sessions} />
            <Meter of={watches} />
            <Rate of={readsPerSecond} />
            <Rate of={writesPerSecond} />
          </tr>
        ))}
      </Table>
    </Card>
  );
}

function Paths({ paths }: PolicyUsage): VNode {
  const fullness = (one: (typeof paths)[number]): number =>
    Math.max(shareOf(one.znodes), shareOf(one.bytes));
  const shown = [...paths].sort((a, b) => fullness(b) - fullness(a)).slice(0, ROWS_MAX);
  return (
    <Card title="Paths">
      <Table columns={['Path', 'Your access', 'Znodes', 'Size']}>
        {shown.map(({ path, perms, znodes, bytes, slowFrom, protect, dryRun }) => (
          <tr key={path}>
            <td>
              <PathLink path={path} /> {protect && <Badge tone="neutral">protected</Badge>}{' '}
              {slowFrom !== null &&
                Math.max(shareOf(znodes), shareOf(bytes)) > slowFrom &&
                !dryRun && <Badge tone="warning">growth slowed</Badge>}{' '}
              {dryRun && <Badge tone="neutral">dry run</Badge>}
            </td>
            <td class="mono">{perms}</td>
            <Meter of={znodes} />
            <Meter of={bytes} isSize />
          </tr>
        ))}
      </Table>
      {paths.length === 0 && <Note>The policy has no path that you may read.</Note>}
      {paths.length > ROWS_MAX && <Note>These are the {ROWS_MAX} fullest paths.</Note>}
    </Card>
  );
}

function restrictionTable({ items, missing, reachMs, hasDropped }: Restrictions): VNode {
  return (
    <>
      {items.length > 0 && (
        <Table
          columns={['Entry', 'Rule', 'Effect', 'Tenant', 'Identity', 'Address', 'Times', 'Last']}
        >
          {items.map((one, i) => (
            <tr key={i}>
              <td class="mono">{printable(one.entry)}</td>
              <td class="mono">{one.reason}</td>
              <td>
                {one.effect} {one.dryRun && <Badge tone="neutral">dry run</Badge>}
              </td>
              <td>{one.tenant}</td>
              <td class="mono">{printable(one.identity)}</td>
              <td class="mono">{one.address}</td>
              <td>{formatCount(one.count)}</td>
              <td>{one.agoMs === 0 ? 'now' : `${formatDuration(one.agoMs)} ago`}</td>
            </tr>
          ))}
        </Table>
      )}
      <Note>
        {items.length === 0 ? 'None that you may see' : 'The latest'} in the last{' '}
        {formatDuration(reachMs)}.{hasDropped && ' The record was full, and has dropped entries.'}
        {missing.length > 0 && ` These servers did not answer: ${missing.slice(0, 10).join(', ')}.`}
      </Note>
    </>
  );
}

function RestrictionsCard(): VNode {
  const restrictions = useApi<Restrictions>('restrictions', {}, { everyMs: 3000 });
  return (
    <Card title="Refusals and delays in the ensemble">
      <Loaded from={restrictions}>{restrictionTable}</Loaded>
    </Card>
  );
}

export function TenantsPage(): VNode {
  const usage = useApi<PolicyUsage>('tenants', {}, { everyMs: 3000 });
  const tenant = usage.value?.tenant ?? null;
  const own = tenant === null ? '' : ` Your tenant is ${tenant}.`;
  return (
    <>
      <PageHeader
        title="Tenants"
        summary={`Usage against the limits of the tenant policy.${own}`}
      />
      <Loaded from={usage}>
        {(value) =>
          value.version === null ? (
            <Note>
              There is no tenant policy. <code>quoll tenants apply</code> sets one.
            </Note>
          ) : (
            <>
              <Paths {...value} />
              <Tenants {...value} />
              <RestrictionsCard />
            </>
          )
        }
      </Loaded>
    </>
  );
}
