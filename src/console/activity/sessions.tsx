import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { SessionDetail, SessionSummary } from '../../admin/http/api-types.ts';
import { hasCode, write } from '../api.ts';
import { formatCount, formatDuration, formatTime, printable } from '../format.ts';
import { useApi } from '../resource.ts';
import { SearchBox } from '../tree/search.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { usePages } from '../ui/paging.tsx';
import {
  Button,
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

function identityOf({ client }: SessionSummary): string {
  if (!client) return '–';
  return printable(
    client.tenant === null ? client.identity : `${client.tenant}: ${client.identity}`,
  );
}

function EndDialog({ id, onClose }: { id: string; onClose: () => void }): VNode {
  const end = (): Promise<unknown> =>
    write('DELETE', 'session', { id }).catch((error: Error) => {
      throw hasCode(error, 'noAuth')
        ? new Error('Log in as the super user to end a session.')
        : error;
    });
  return (
    <Dialog
      title={`End session ${printable(id)}`}
      action="End session"
      onSubmit={end}
      onClose={onClose}
    >
      <p>
        The session expires, and its ephemeral znodes are deleted. Its locks are free at once,
        perhaps before its client has noticed.
      </p>
    </Dialog>
  );
}

function SelectedSession({ id, onEnded }: { id: string; onEnded: () => void }): VNode {
  const session = useApi<SessionDetail>('session', { id, locate: 'true' }, REFRESH);
  const [isEnding, setEnding] = useState(false);
  const close = (): void => {
    setEnding(false);
    session.reload();
    onEnded();
  };
  const canEnd = session.value !== null && session.error === null;
  return (
    <Card
      title={`Session ${printable(id)}`}
      actions={canEnd && <Button onClick={() => setEnding(true)}>End</Button>}
    >
      <Loaded from={session}>{(detail) => <Detail {...detail} />}</Loaded>
      {isEnding && <EndDialog id={id} onClose={close} />}
    </Card>
  );
}

export function SessionsPage({ id }: { id: string | null }): VNode {
  const [match, setMatch] = useState('');
  const query = { locate: 'true', identify: 'true', match };
  const { page, pager } = usePages<SessionSummary>('sessions', query, REFRESH);
  const row = (session: SessionSummary): VNode => (
    <tr key={session.id} aria-current={session.id === id}>
      <td>
        <SessionLink id={session.id} />
      </td>
      <td>{serverOf(session)}</td>
      <td class="muted">{clientOf(session)}</td>
      <td>{identityOf(session)}</td>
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
      <div class={id === null ? 'sessions' : 'sessions selected'}>
        <Card title={match === '' ? 'All sessions' : 'Matching sessions'} actions={pager}>
          <SearchBox label="Filter by id, tenant, identity or address" onSearch={setMatch} />
          <Loaded from={page}>
            {({ items }) =>
              items.length === 0 ? (
                <Note>No sessions.</Note>
              ) : (
                <Table
                  columns={['Session', 'Server', 'Client', 'Identity', 'Ephemerals', 'Watches']}
                >
                  {items.map(row)}
                </Table>
              )
            }
          </Loaded>
        </Card>
        {id !== null && <SelectedSession key={id} id={id} onEnded={page.reload} />}
      </div>
    </>
  );
}
