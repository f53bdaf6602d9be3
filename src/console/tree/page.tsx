import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { linkTo } from '../route.ts';
import { Badge, PageHeader } from '../ui/parts.tsx';
import { Detail } from './detail.tsx';
import { useWatch } from './live.ts';
import { Outline } from './outline.tsx';
import { SearchBox, SearchResults } from './search.tsx';

export function TreePage({ path }: { path: string }): VNode {
  const [revision, setRevision] = useState(0);
  const [search, setSearch] = useState('');
  // A search may scan the whole tree, so only the user's own actions repeat it.
  const [searches, setSearches] = useState(0);
  const onChange = (): void => setRevision((previous) => previous + 1);
  const isLive = useWatch(path, onChange);
  // Create, Delete and Move select another znode, which removes the button that had the focus.
  const shownPath = useRef(path);
  useEffect(() => {
    if (shownPath.current !== path && document.activeElement === document.body)
      document
        .querySelector<HTMLElement>('.breadcrumbs a:last-child')
        ?.focus({ preventScroll: true });
    shownPath.current = path;
  }, [path]);
  const onEdit = (): void => {
    onChange();
    setSearches((count) => count + 1);
  };
  const onSearch = (text: string): void => {
    const isPath = text.startsWith('/');
    if (isPath) location.hash = linkTo('tree', text.replace(/(.)\/$/, '$1'));
    setSearch(isPath ? '' : text);
    if (text === search) setSearches((count) => count + 1);
  };
  return (
    <>
      <PageHeader title="Tree" summary="Browse and edit znodes.">
        <Badge tone={isLive ? 'good' : 'neutral'}>{isLive ? 'Live' : 'Not watching'}</Badge>
      </PageHeader>
      <div class="tree">
        <nav class="card browser" aria-label="Znodes">
          <SearchBox label="Search names, or enter a /path" onSearch={onSearch} />
          <div class="scroll">
            {search === '' ? (
              <Outline selected={path} revision={revision} />
            ) : (
              <SearchResults text={search} selected={path} revision={searches} />
            )}
          </div>
        </nav>
        <Detail key={path} path={path} revision={revision} onChange={onEdit} />
      </div>
    </>
  );
}
