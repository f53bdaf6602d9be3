import type { VNode } from 'preact';
import type { ChildEntry } from '../../admin/http/api-types.ts';
import { usePages } from '../ui/paging.tsx';
import { Loaded, Note, PathLink } from '../ui/parts.tsx';

/** Searches on Enter and not on each key, because a search may scan the whole tree. */
export function SearchBox({
  label,
  onSearch,
}: {
  label: string;
  onSearch: (text: string) => void;
}): VNode {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      spellcheck={false}
      onKeyDown={({ key, currentTarget }) => key === 'Enter' && onSearch(currentTarget.value)}
      onInput={({ currentTarget }) => currentTarget.value === '' && onSearch('')}
    />
  );
}

export function SearchResults({ text, selected }: { text: string; selected: string }): VNode {
  const { page, pager } = usePages<ChildEntry>('search', { path: '/', q: text }, {});
  return (
    <>
      {pager}
      <Loaded from={page}>
        {({ items }) =>
          items.length === 0 ? (
            <Note>No names match.</Note>
          ) : (
            <ul class="results">
              {items.map(({ path }) => (
                <li key={path} aria-current={path === selected}>
                  <PathLink path={path} />
                </li>
              ))}
            </ul>
          )
        }
      </Loaded>
    </>
  );
}
