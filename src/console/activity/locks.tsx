import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ApiLock, Contender, Locks } from '../../server/admin/http/api-types.ts';
import { formatCount, formatTime, printable } from '../format.ts';
import { useApi } from '../resource.ts';
import { linkTo } from '../route.ts';
import { SearchBox, searchTerm } from '../tree/search.tsx';
import { HiddenNote } from '../ui/hidden-note.tsx';
import { Badge, Button, Card, Loaded, Note, PageHeader, SessionLink, Table } from '../ui/parts.tsx';
import { clientText } from './client-text.ts';

function LockCard({ path, holders, holderCount, waiters, waiterCount }: ApiLock): VNode {
  const row = ({ name, label, session, sinceMs, client }: Contender, state: VNode): VNode => (
    <tr key={name}>
      <td>{state}</td>
      <td>
        <b>{printable(label)}</b>
        <small class="mono">{printable(name)}</small>
      </td>
      <td>
        {session === '' ? 'hidden by its ACL' : <SessionLink id={session} />}
        {client && <small>{clientText(client)}</small>}
      </td>
      <td class="muted">{formatTime(sinceMs)}</td>
    </tr>
  );
  return (
    <Card title={printable(path)} actions={<a href={linkTo('tree', path)}>Show in tree</a>}>
      <Table columns={['State', 'Owner', 'Session', 'Requested']}>
        {holders.map((holder) => row(holder, <Badge tone="good">holding</Badge>))}
        {waiters.map((waiter, index) =>
          row(waiter, <Badge tone="neutral">waiting #{index + 1}</Badge>),
        )}
      </Table>
      {holderCount > holders.length && (
        <Note>{formatCount(holderCount - holders.length)} more holding.</Note>
      )}
      {waiterCount > waiters.length && (
        <Note>{formatCount(waiterCount - waiters.length)} more waiting.</Note>
      )}
    </Card>
  );
}

export function LocksPage(): VNode {
  const [match, setMatch] = useState('');
  const query = { identify: true, match: searchTerm(match) };
  const locks = useApi<Locks>('locks', query, { everyMs: 10_000 });
  return (
    <>
      <PageHeader
        title="Locks"
        summary="Locks and leader elections, inferred from ephemeral sequential znodes."
      >
        <div class="actions">
          <SearchBox label="Filter by path" onSearch={setMatch} />
          <Button onClick={locks.reload}>Refresh</Button>
        </div>
      </PageHeader>
      <Loaded from={locks}>
        {({ items, truncated, filtered }) => (
          <div class="stack locks">
            {truncated && (
              <p class="alert warning">
                This list is incomplete. It has at most 200 locks, those with the most waiters, and
                none with more than 5,000 children. Filter by path to find the others.
              </p>
            )}
            {filtered && <HiddenNote what="the locks that you may not read" />}
            {items.map((lock) => (
              <LockCard key={lock.path} {...lock} />
            ))}
            {items.length === 0 && (
              <div class="card">
                <Note>{filtered ? 'No locks that you may read.' : 'No locks found.'}</Note>
              </div>
            )}
          </div>
        )}
      </Loaded>
    </>
  );
}
