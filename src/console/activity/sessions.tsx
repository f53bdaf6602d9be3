import type { VNode } from 'preact';
import type { SessionDetail, SessionSummary } from '../../admin/http/api-types.ts';
import { formatCount, formatDuration, formatTime, printable } from '../format.ts';
import { useApi } from '../resource.ts';
import { usePages } from '../ui/paging.tsx';
import {
  Card,
  Facts,
  Loaded,
  Note,
  PageHeader,
  PathLink,
  SessionLink,
  Table,
} from '../ui/parts.tsx';

const REFRESH = { everyMs: 3000 };

/** The sessions of the JSON API have port 0. */
function clientOf({ location }: SessionSummary): string {
  return location?.address.replace(/:0$/, ' (HTTP)') ?? 'no connection found';
}

function serverOf({ location, connection }: SessionSummary): string {
  if (!location) return '–';
  const { serverId, member } = location;
  const name = serverId === null ? `Observer ${member.slice(0, 8)}` : `Server ${serverId}`;
  return connection === null ? name : `${name} (this)`;
}

function Detail(session: SessionDetail): VNode {
  const { connection, location, timeoutMs, ephemerals, watches, truncated } = session;
  const facts = {
    Timeout: formatDuration(timeoutMs),
    ...(location && {
      Server: serverOf(session),
      Client: clientOf(session),
      Requests: formatCount(location.requests),
      Connected: formatTime(location.establishedMs),
    }),
  };
  return (
    <>
      <Facts kind="facts" of={facts} />
      <Table columns={['Ephemeral znodes']}>
        {ephemerals.map((path) => (
          <tr key={path}>
            <td>
              <PathLink path={path} />
            </td>
          </tr>
        ))}
      </Table>
      {ephemerals.length === 0 && <Note>No ephemeral znodes that you may list.</Note>}
      <Table columns={['Watches', 'Mode']}>
        {watches.map(({ path, modes }) => (
          <tr key={path}>
            <td>
              <PathLink path={path} />
            </td>
            <td>{modes.join(', ')}</td>
          </tr>
        ))}
      </Table>
      {watches.length === 0 && (
        <Note>
          {connection === null && location?.watches
            ? `Open the console of ${serverOf(session)} to list its watches.`
            : 'No watches that you may list.'}
        </Note>
      )}
      {truncated && <Note>These lists are truncated.</Note>}
    </>
  );
}

function SelectedSession({ id }: { id: string }): VNode {
  const session = useApi<SessionDetail>('session', { id, locate: 'true' }, REFRESH);
  return (
    <Card title={`Session ${printable(id)}`}>
      <Loaded from={session}>{(detail) => <Detail {...detail} />}</Loaded>
    </Card>
  );
}

export function SessionsPage({ id }: { id: string | null }): VNode {
  const { page, pager } = usePages<SessionSummary>('sessions', { locate: 'true' }, REFRESH);
  const row = (session: SessionSummary): VNode => (
    <tr key={session.id} aria-current={session.id === id}>
      <td>
        <SessionLink id={session.id} />
      </td>
      <td>{serverOf(session)}</td>
      <td class="muted">{clientOf(session)}</td>
      <td>{formatCount(session.ephemeralCount)}</td>
      <td>{session.location ? formatCount(session.location.watches) : '–'}</td>
    </tr>
  );
  return (
    <>
      <PageHeader
        title="Sessions"
        summary="Select a session to see its ephemeral znodes and watches."
      />
      <div class="columns">
        <Card title="All sessions" actions={pager}>
          <Loaded from={page}>
            {({ items }) =>
              items.length === 0 ? (
                <Note>No sessions.</Note>
              ) : (
                <Table columns={['Session', 'Server', 'Client', 'Ephemerals', 'Watches']}>
                  {items.map(row)}
                </Table>
              )
            }
          </Loaded>
        </Card>
        {id !== null && <SelectedSession id={id} />}
      </div>
    </>
  );
}
