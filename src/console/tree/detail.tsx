import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { NodeAcl, NodeStat, Znode } from '../../admin/http/api-types.ts';
import { hasCode } from '../api.ts';
import { formatBytes, formatCount, formatTime, printable } from '../format.ts';
import { useApi } from '../resource.ts';
import { linkTo } from '../route.ts';
import { Button, Card, Facts, Loaded, SessionLink } from '../ui/parts.tsx';
import { AclTable, EditAcl } from './acl.tsx';
import { DataCard } from './data-card.tsx';
import { CreateChild, DeleteNode, EditData } from './dialogs.tsx';

function Breadcrumbs({ path }: { path: string }): VNode {
  const names = path.split('/').slice(1);
  return (
    <nav class="breadcrumbs" aria-label="Path">
      {names.map((name, index) => (
        <a key={index} href={linkTo('tree', `/${names.slice(0, index + 1).join('/')}`)}>
          /{printable(name)}
        </a>
      ))}
    </nav>
  );
}

function StatCard({ stat }: { stat: NodeStat }): VNode {
  const facts = {
    Size: formatBytes(stat.dataLength),
    Children: formatCount(stat.numChildren),
    Created: formatTime(stat.ctime),
    Modified: formatTime(stat.mtime),
    'Data version': stat.version,
    'Child version': stat.cversion,
    'ACL version': stat.aversion,
    'Ephemeral owner':
      stat.ephemeralOwner === null ? '–' : <SessionLink id={stat.ephemeralOwner} />,
    czxid: <code>{stat.czxid}</code>,
    mzxid: <code>{stat.mzxid}</code>,
    pzxid: <code>{stat.pzxid}</code>,
  };
  return (
    <Card title="Stat">
      <Facts kind="facts" of={facts} />
    </Card>
  );
}

export function Detail({
  path,
  revision,
  onChange,
}: {
  path: string;
  revision: number;
  onChange: () => void;
}): VNode {
  // Also polls, because a change of the ACL triggers no watch.
  const refresh = { revision, everyMs: 10_000 };
  const znode = useApi<Znode>('node', { path }, refresh);
  const acl = useApi<NodeAcl>('acl', { path }, refresh);
  // Holding the element fixes its props, so live updates cannot advance the expected version.
  const [dialog, setDialog] = useState<VNode | null>(null);
  const onClose = (): void => {
    setDialog(null);
    onChange();
  };
  const isMissing = hasCode(znode.error, 'noNode');
  const current = znode.error === null ? znode.value : null;
  const currentAcl = acl.error === null ? acl.value : null;
  return (
    <div class="stack">
      <header class="page-header">
        <Breadcrumbs path={path} />
        <div class="actions">
          <Button
            disabled={isMissing}
            onClick={() => setDialog(<CreateChild node={{ path }} onClose={onClose} />)}
          >
            New child
          </Button>
          <Button
            disabled={current === null || path === '/'}
            onClick={() => setDialog(<DeleteNode node={current!} onClose={onClose} />)}
          >
            Delete
          </Button>
        </div>
      </header>
      <Loaded from={znode}>
        {(node) => (
          <>
            <DataCard
              data={node.data}
              onEdit={(asHex) =>
                setDialog(<EditData node={node} asHex={asHex} onClose={onClose} />)
              }
            />
            <StatCard stat={node.stat} />
          </>
        )}
      </Loaded>
      {currentAcl !== null && (
        <Card
          title="ACL"
          actions={
            <Button onClick={() => setDialog(<EditAcl node={currentAcl} onClose={onClose} />)}>
              Edit ACL
            </Button>
          }
        >
          <AclTable acl={currentAcl.acl} />
        </Card>
      )}
      {dialog}
    </div>
  );
}
