import { useEffect, useState } from 'preact/hooks';
import { mayLeavePage } from './drafts.ts';

/** The URL fragment, `#page?at=selection`. The selection is a path or a session id. */
export interface Route {
  page: string;
  selection: string | null;
}

export function linkTo(page: 'tree' | 'sessions', selection: string): string {
  return `#${page}?${String(new URLSearchParams({ at: selection })).replaceAll('%2F', '/')}`;
}

export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    let shown = hash;
    const update = (): void => {
      if (location.hash === shown) return;
      // Back cannot be cancelled, so the entry that it has left is added again.
      if (mayLeavePage()) shown = location.hash;
      else history.pushState(null, '', shown || '#');
      setHash(shown);
    };
    update();
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  const [page = '', query] = hash.slice(1).split(/\?(.*)/);
  return { page, selection: new URLSearchParams(query).get('at') || null };
}
