import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { SessionDetail, SessionSummary, Sessions } from '../../server/admin/http/api-types.ts';
import { hasCode, write } from '../api.ts';
import { formatCount, formatDuration, formatTime, printable } from '../format.ts';
import { useApi } from '../resource.ts';
import type { EditProps } from '../tree/dialogs.tsx';
import { SearchBox, searchTerm } from '../tree/search.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { HiddenNote } from '../ui/hidden-note.tsx';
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
import { addressText, asMatch, clientText, identityText } from './client-text.ts';

const REFRESH = { everyMs: 3000 };

function clientOf({ location }: SessionSummary): string {
  return location ? addressText(location.address) : 'no connection found';
}

function serverOf({ location, connection }: SessionSummary): string {
  if (!location) return '–';
  const { serverId, member } = location;
  const name = serverId === null ? `Observer ${member.slice(0, 8)}` : `Server ${serverId}`;
  return connection === null ? name : `${name} (this)`;
}

function Detail(session: SessionDetail): VNode {
  const { connection, location, client, timeoutMs, ephemerals, watches, truncated } = session;
  const facts = {
    Timeout: formatDuration(timeoutMs),
    ...(location && {
      Server: serverOf(session),
      Client: clientOf(session),
      ...(client && { Identity: identityText(client) }),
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

function EndDialog(props: EditProps<SessionDetail> & { onEnded: () => void }): VNode {
  const {
    node: { id, client },
    onEnded,
    onClose,
  } = props;
  const end = (): Promise<void> =>
    write('DELETE', 'session', { id }).then(onEnded, (error: Error) => {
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
      <p>{client ? `Its client is ${clientText(client)}.` : 'No connection was found for it.'}</p>
      <p>
        The session expires, and its ephemeral znodes are deleted. Its locks are free at once,
        perhaps before its client has noticed.
      </p>
    </Dialog>
  );
}

function SelectedSession({ id, onEnded }: { id: string; onEnded: () => void }): VNode {
  const session = useApi<SessionDetail>('session', { id, locate: true, identify: true }, REFRESH);
  const [ending, setEnding] = useState<SessionDetail | null>(null);
  const [hasEnded, setEnded] = useState(false);
  const frame = useRef<HTMLDivElement>(null);
  // After the End button has gone, the browser has nothing to return the focus to.
  const isClosed = hasEnded && ending === null;
  useEffect(() => frame.current?.focus(), [isClosed]);
  const close = (): void => {
    setEnding(null);
    session.reload();
    onEnded();
  };
  const canEnd = session.value !== null && session.error === null && !hasEnded;
  return (
    <div ref={frame} tabIndex={-1}>
      <Card
        title={`Session ${printable(id)}`}
        actions={canEnd && <Button onClick={() => setEnding(session.value)}>End</Button>}
      >
        {hasEnded ? (
          <p class="note" role="status">
            The session has ended, and its ephemeral znodes are deleted.
          </p>
        ) : (
          <Loaded from={session}>{(detail) => <Detail {...detail} />}</Loaded>
        )}
      </Card>
      {ending !== null && (
        <EndDialog node={ending} onEnded={() => setEnded(true)} onClose={close} />
      )}
    </div>
  );
}

function Omissions({ onlyTenant, missing }: Sessions): VNode {
  return (
    <>
      {onlyTenant !== null && (
        <HiddenNote what={`all but the connected sessions of the tenant ${onlyTenant}`} />
      )}
      {missing.length > 0 && (
        <p class="alert warning">
          These servers did not answer, so their clients are missing or unidentified:{' '}
          {missing.slice(0, 10).join(', ')}
        </p>
      )}
    </>
  );
}

export function SessionsPage({ id }: { id: string | null }): VNode {
  const [match, setMatch] = useState('');
  const query = { locate: 'true', identify: 'true', match: searchTerm(asMatch(match)) };
  const { page, pager } = usePages<Sessions>('sessions', query, REFRESH);
  const unfiltered = page.value?.onlyTenant ? 'Sessions of your tenant' : 'All sessions';
  const row = (session: SessionSummary): VNode => (
    <tr key={session.id} aria-current={session.id === id}>
      <td>
        <SessionLink id={session.id} />
      </td>
      <td>{serverOf(session)}</td>
      <td class="muted">{clientOf(session)}</td>
      <td>{session.client ? identityText(session.client) : '–'}</td>
      <td>{formatCount(session.ephemeralCount)}</td>
      <td>{session.location ? formatCount(session.location.watches) : '–'}</td>
      <td>{session.location ? formatCount(session.location.requests) : '–'}</td>
    </tr>
  );
  return (
    <>
      <PageHeader
        title="Sessions"
        summary="Select a session to see its ephemeral znodes and watches."
      />
      <div class={id === null ? 'sessions' : 'sessions selected'}>
        {id !== null && <SelectedSession key={id} id={id} onEnded={page.reload} />}
        <Card title={match === '' ? unfiltered : 'Matching sessions'} actions={pager}>
          <SearchBox label="Filter by id, tenant, identity or address" onSearch={setMatch} />
          {page.value !== null && <Omissions {...page.value} />}
          <Loaded from={page}>
            {({ items }) =>
              items.length === 0 ? (
                <Note>No sessions.</Note>
              ) : (
                <Table
                  columns={[
                    'Session',
                    'Server',
                    'Client',
                    'Identity',
                    'Ephemerals',
                    'Watches',
                    'Requests',
                  ]}
                >
                  {items.map(row)}
                </Table>
              )
            }
          </Loaded>
        </Card>
      </div>
    </>
  );
}
