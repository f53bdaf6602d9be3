import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { Icon } from './icon.tsx';
import { Button } from './parts.tsx';

const THEMES = ['system', 'light', 'dark'];
const STORAGE_KEY = 'quoll.theme';

/** Null in a browser that blocks site data. */
function storage(): Storage | null {
  try {
    return localStorage;
  } catch {
    return null;
  }
}

export function ThemeButton(): VNode {
  const [theme, setTheme] = useState(() => storage()?.getItem(STORAGE_KEY) ?? 'system');
  useLayoutEffect(() => {
    document.documentElement.dataset.theme = theme;
  }, [theme]);
  const cycle = (): void => {
    const next = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length]!;
    setTheme(next);
    storage()?.setItem(STORAGE_KEY, next);
  };
  return (
    <Button onClick={cycle}>
      <Icon name="theme" />
      <span class="wide-only">Theme: {theme}</span>
    </Button>
  );
}
