import { Fragment, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { bytesText } from '../../common/base/format.ts';
import { versionAfter } from '../../common/base/znode-version.ts';
import type { ApiZnode, NodeHistory, PastChange } from '../../server/admin/http/api-types.ts';
import { hasCode } from '../api.ts';
import { formatTime } from '../format.ts';
import { useApi } from '../resource.ts';
import { Button, Card, Loaded, Note, Table } from '../ui/parts.tsx';
import { DataDifference } from './difference.tsx';
import { RestoreValue, RestoreZnode } from './restore.tsx';

const CHANGES_MAX = 50;
const COLUMNS = ['Time', 'Change', 'Version', 'Size', 'Actions'];
const LABELS: Record<PastChange['type'], string> = {
  created: 'Created',
  dataChanged: 'Data changed',
  aclChanged: 'ACL changed',
  deleted: 'Deleted',
};

interface Props {
  path: string;
  /** Null unless the znode is readable. */
  node: ApiZnode | null;
  isMissing: boolean;
  mayWrite: boolean;
  revision: number;
  open: (dialog: VNode) => void;
  onClose: () => void;
}

/** A multi can change one znode several times at one zxid. */
function keyOf({ type, zxid, stat }: PastChange): string {
  return `${zxid} ${type} ${stat.version}`;
}

function isOfSameZnode(a: PastChange, b: PastChange): boolean {
  return a.stat.czxid === b.stat.czxid;
}

/** The path may have had several znodes, each with an ACL of its own. */
function deletionOf(change: PastChange, items: PastChange[]): PastChange | undefined {
  return items.find((one) => one.type === 'deleted' && isOfSameZnode(one, change));
}

/** Whether the latest change is the deletion of a persistent znode of which no value is listed. */
function hasLostValue([latest, ...older]: PastChange[]): boolean {
  if (latest?.type !== 'deleted' || latest.stat.ephemeralOwner !== null) return false;
  return !older.some((change) => isOfSameZnode(change, latest));
}

function mayRestore({ node, isMissing }: Props, change: PastChange, items: PastChange[]): boolean {
  if (change.type === 'deleted') return false;
  if (node !== null) return change.data !== node.data;
  // A persistent copy of a lock or a registration would never go away.
  if (!isMissing || change.stat.ephemeralOwner !== null) return false;
  // Until the list has the deletion, the last ACL is not known.
  return deletionOf(change, items) !== undefined;
}

function Comparison({
  change,
  older,
}: {
  change: PastChange;
  older?: PastChange | undefined;
}): VNode {
  const { czxid, version } = change.stat;
  const isPrevious = older?.stat.czxid === czxid && versionAfter(older.stat.version) === version;
  return (
    <>
      {!isPrevious && change.type !== 'created' && (
        <small>The value before this change is not available. This is the whole new value.</small>
      )}
      <DataDifference before={isPrevious ? older.data : null} after={change.data} />
    </>
  );
}

function ChangeTable({ items, ...props }: Props & { items: PastChange[] }): VNode {
  const { path, node, open, onClose } = props;
  const [shown, setShown] = useState<string | null>(null);
  const restore = (change: PastChange): void => {
    const shared = { path, change, onClose };
    const deletion = deletionOf(change, items);
    if (node === null) open(<RestoreZnode {...shared} lastAcl={deletion?.acl ?? null} />);
    else open(<RestoreValue {...shared} node={node} />);
  };
  const rows = items.map((change, index) => {
    const key = keyOf(change);
    const isShown = shown === key;
    return (
      <Fragment key={key}>
        <tr>
          <td title={`zxid ${change.zxid}`}>{formatTime(change.time)}</td>
          <td>{LABELS[change.type]}</td>
          <td>{change.stat.version}</td>
          <td>{bytesText(change.stat.dataLength)}</td>
          <td>
            <div class="actions">
              {(change.type === 'created' || change.type === 'dataChanged') && (
                <Button pressed={isShown} onClick={() => setShown(isShown ? null : key)}>
                  Difference
                </Button>
              )}
              {props.mayWrite && mayRestore(props, change, items) && (
                <Button onClick={() => restore(change)}>Restore</Button>
              )}
            </div>
          </td>
        </tr>
        {isShown && (
          <tr>
            <td colSpan={COLUMNS.length}>
              <Comparison change={change} older={items[index + 1]} />
            </td>
          </tr>
        )}
      </Fragment>
    );
  });
  return (
    <div class="changes">
      <Table columns={COLUMNS}>{rows}</Table>
    </div>
  );
}

function Changes(props: Props): VNode {
  const { path, revision } = props;
  const refresh = { revision, isCostly: true };
  const history = useApi<NodeHistory>('history', { path, limit: CHANGES_MAX }, refresh);
  if (hasCode(history.error, 'noHistory')) {
    return <Note>This server keeps no recent changes, because quoll.historyBytes is 0.</Note>;
  }
  if (hasCode(history.error, 'noAuth')) {
    return (
      <Note>
        Recent changes need the super user, because this server's HTTP port does not listen on
        loopback alone. Log in as the super user to see them.
      </Note>
    );
  }
  return (
    <Loaded from={history}>
      {({ items, truncated, oldestZxid }) => (
        <>
          {items.length > 0 && <ChangeTable {...props} items={items} />}
          {props.isMissing && hasLostValue(items) && (
            <p class="alert warning">
              The value of the deleted znode is no longer in this server's change buffer.{' '}
              <code>quoll undo</code> can restore it from a server's log, an archive or a backup.
            </p>
          )}
          <Note>
            {items.length === 0 && 'No recent changes that you may read. '}
            {truncated
              ? 'Older changes are not shown.'
              : `This server's change buffer starts after zxid ${oldestZxid}.`}
          </Note>
        </>
      )}
    </Loaded>
  );
}

/** Loads on demand, because the server scans its history for each request. */
export function HistoryCard(props: Props): VNode {
  const [isOpen, setOpen] = useState(false);
  const toggle = (
    <Button onClick={() => setOpen(!isOpen)}>{isOpen ? 'Hide changes' : 'Show changes'}</Button>
  );
  return (
    <Card title="Recent changes" actions={toggle}>
      {isOpen && <Changes {...props} />}
    </Card>
  );
}
