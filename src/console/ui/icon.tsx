import type { VNode } from 'preact';

export type IconName =
  | 'ensemble'
  | 'tree'
  | 'sessions'
  | 'locks'
  | 'clients'
  | 'paths'
  | 'tenants'
  | 'theme'
  | 'user'
  | 'chevron';

const circle = (x: number, y: number, r: number): string =>
  `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

const OUTLINES: Record<IconName, string> = {
  ensemble: `${circle(12, 6, 3)}${circle(5, 18, 3)}${circle(19, 18, 3)}M10.5 9l-4 6M13.5 9l4 6M8 18h8`,
  tree: 'M3 3h8v5H3zM14 10h7v4h-7zM14 17h7v4h-7zM7 8v11h7M7 12h7',
  sessions: 'M4 8h16l-4-4M20 16H4l4 4',
  locks: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2',
  clients: 'M3 12h4l3-7 4 14 3-7h4',
  paths: 'M4 6h16M4 12h11M4 18h6',
  tenants: 'M3 4h8v7H3zM13 4h8v7h-8zM3 13h8v7H3zM13 13h8v7h-8z',
  theme: `${circle(12, 12, 9)}M12 3v18M12 10l5-5M12 16l8-8`,
  user: `${circle(12, 8, 4)}M4 21c1-8 15-8 16 0`,
  chevron: 'M10 7l5 5-5 5',
};

export function Icon({ name }: { name: IconName }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={OUTLINES[name]} />
    </svg>
  );
}
