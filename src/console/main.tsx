import { render, type VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ClientsPage } from './activity/clients.tsx';
import { LocksPage } from './activity/locks.tsx';
import { PathsPage } from './activity/paths.tsx';
import { SessionsPage } from './activity/sessions.tsx';
import { TenantsPage } from './activity/tenants.tsx';
import { useMonitor } from './ensemble/monitor.ts';
import { EnsemblePage } from './ensemble/page.tsx';
import { Login } from './login.tsx';
import { useRoute } from './route.ts';
import { TreePage } from './tree/page.tsx';
import { Icon } from './ui/icon.tsx';
import { Notices } from './ui/notices.tsx';
import { Badge } from './ui/parts.tsx';
import { ThemeButton } from './ui/theme.tsx';

const PAGES = [
  ['ensemble', 'Ensemble'],
  ['tree', 'Tree'],
  ['sessions', 'Sessions'],
  ['locks', 'Locks'],
  ['clients', 'Top clients'],
  ['paths', 'Top paths'],
  ['tenants', 'Tenants'],
] as const;

function App(): VNode {
  const route = useRoute();
  const [page, title] = PAGES.find(([name]) => name === route.page) ?? PAGES[0];
  const [user, setUser] = useState<string | null>(null);
  // The user for whom the page has loaded its data. It lags while a dialog holds a draft.
  const [viewer, setViewer] = useState(user);
  useEffect(() => {
    const update = (): void => {
      if (document.querySelector('main dialog[open]') === null) setViewer(user);
    };
    update();
    // This event does not bubble.
    addEventListener('close', update, true);
    return () => removeEventListener('close', update, true);
  }, [user, route.page, route.selection]);
  // Runs on every page, so that the charts keep their history.
  const monitor = useMonitor();
  const { health } = monitor;
  useEffect(() => {
    document.title = `${title} · Quoll`;
  }, [title]);
  return (
    <>
      <aside>
        <div class="brand">
          <img src="console/icon.svg" alt="" />
          Quoll<small class="wide-only">{monitor.ensemble?.version}</small>
        </div>
        <nav aria-label="Pages">
          {PAGES.map(([name, label]) => (
            <a key={name} href={`#${name}`} aria-current={name === page ? 'page' : undefined}>
              <Icon name={name} />
              {label}
            </a>
          ))}
        </nav>
        <Login user={user} onChange={setUser} />
        <ThemeButton />
        <footer>
          <span role="status">
            <Badge tone={health.tone}>{health.title}</Badge>
          </span>
          <small class="mono wide-only">{location.host}</small>
        </footer>
      </aside>
      {/* The key discards everything that was loaded with the previous user's permissions. */}
      <main key={`user:${viewer ?? ''}`}>
        <Notices />
        {page === 'ensemble' && <EnsemblePage {...monitor} />}
        {page === 'tree' && <TreePage path={route.selection ?? '/'} />}
        {page === 'sessions' && <SessionsPage id={route.selection} />}
        {page === 'locks' && <LocksPage />}
        {page === 'clients' && <ClientsPage />}
        {page === 'paths' && <PathsPage />}
        {page === 'tenants' && <TenantsPage />}
      </main>
    </>
  );
}

render(<App />, document.getElementById('app')!);
