import { useEffect, useState } from 'preact/hooks';

/** The URL fragment, `#page?at=selection`. The selection is a path or a session id. */
export interface Route {
  page: string;
  selection: string | null;
}

export function linkTo(page: 'tree' | 'sessions', selection: string): string {
  return `#${page}?${String(new URLSearchParams({ at: selection })).replaceAll('%2F', '/')}`;
}

export function useRoute(): Route {
  const [, setHash] = useState(location.hash);
  useEffect(() => {
    const update = (): void => setHash(location.hash);
    update();
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  const [page = '', query] = location.hash.slice(1).split(/\?(.*)/);
  return { page, selection: new URLSearchParams(query).get('at') || null };
}
