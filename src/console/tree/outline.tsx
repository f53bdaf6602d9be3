import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Entry } from '../../admin/http/api-types.ts';
import { formatCount, printable } from '../format.ts';
import { linkTo } from '../route.ts';
import { Icon } from '../ui/icon.tsx';
import { usePages } from '../ui/paging.tsx';
import { Failure, Note } from '../ui/parts.tsx';
import { parentOf } from './paths.ts';
import { SearchBox } from './search.tsx';

interface Selection {
  selected: string;
  /** Increases when the selected znode changes. */
  revision: number;
}

const collator = new Intl.Collator('en', { numeric: true });

function Branch({ path, ...selection }: Selection & { path: string }): VNode {
  const [filter, setFilter] = useState('');
  const isAffected = path === selection.selected || path === parentOf(selection.selected);
  // A filter scans all children, which is too expensive to repeat.
  const refresh =
    filter === '' ? { everyMs: 5000, revision: isAffected ? selection.revision : 0 } : {};
  const { page, pager } = usePages<Entry>('children', { path, q: filter }, refresh);
  const entries = page.value?.items.toSorted((a, b) => collator.compare(a.name, b.name));
  return (
    <div class="branch">
      {(pager !== null || filter !== '') && (
        <SearchBox label="Filter children" onSearch={setFilter} />
      )}
      {pager}
      <Failure error={page.error} />
      {filter !== '' && page.error === null && !entries?.length && (
        <Note>{entries ? 'No names match.' : 'Searching…'}</Note>
      )}
      <ul>
        {entries?.map((entry) => (
          <Item key={entry.path} entry={entry} {...selection} />
        ))}
      </ul>
    </div>
  );
}

function moveFocus(link: HTMLElement, key: string): boolean {
  const links = [...link.closest('.outline')!.querySelectorAll('a')];
  const index = links.indexOf(link as HTMLAnchorElement);
  const target = {
    ArrowDown: links[index + 1],
    ArrowUp: links[index - 1],
    ArrowRight: link.closest('li')?.querySelector('.branch')?.querySelector('a'),
    ArrowLeft: link.closest('.branch')?.parentElement?.querySelector('a'),
    Home: links[0],
    End: links.at(-1),
  }[key];
  target?.focus();
  return Boolean(target);
}

function Item({ entry: { name, path, stat }, ...selection }: Selection & { entry: Entry }): VNode {
  const { selected } = selection;
  const isRoot = path === '/';
  const containsSelection = isRoot || `${selected}/`.startsWith(`${path}/`);
  const [isOpen, setOpen] = useState(containsSelection);
  useEffect(() => {
    if (containsSelection) setOpen(true);
  }, [selected]);
  const count = stat?.numChildren ?? 0;
  const isParent = isRoot || count > 0;
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.altKey || event.metaKey) return;
    const toggles = isParent && event.key === (isOpen ? 'ArrowLeft' : 'ArrowRight');
    if (toggles) setOpen(!isOpen);
    if (toggles || moveFocus(event.currentTarget as HTMLElement, event.key)) event.preventDefault();
  };
  return (
    <li>
      <div class="row">
        {isParent ? (
          <button
            type="button"
            tabIndex={-1}
            aria-label={`Children of ${printable(name)}`}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            <Icon name="chevron" />
          </button>
        ) : (
          <i class="leaf" />
        )}
        <a
          href={linkTo('tree', path)}
          title={printable(path)}
          tabIndex={isRoot || path === selected ? 0 : -1}
          aria-current={path === selected}
          aria-expanded={isParent ? isOpen : undefined}
          onKeyDown={onKeyDown}
        >
          {printable(name)}
        </a>
        {stat?.ephemeralOwner && <span class="tag">ephemeral</span>}
        {stat === null && !isRoot && <span class="tag">no access</span>}
        {count > 0 && <small>{formatCount(count)}</small>}
      </div>
      {isParent && isOpen && <Branch path={path} {...selection} />}
    </li>
  );
}

export function Outline(selection: Selection): VNode {
  return (
    <ul class="outline">
      <Item entry={{ name: '/', path: '/', stat: null }} {...selection} />
    </ul>
  );
}
