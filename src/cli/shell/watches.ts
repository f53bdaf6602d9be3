import type { Client } from '../../client/client.ts';
import type { WatchEvent } from '../../client/core/watch-table.ts';
import type { WatchSelection } from '../../client/operations.ts';

const EVENT_TYPES = {
  created: 'NodeCreated',
  deleted: 'NodeDeleted',
  dataChanged: 'NodeDataChanged',
  childrenChanged: 'NodeChildrenChanged',
} as const;

const REMOVAL_TYPES = {
  data: 'DataWatchRemoved',
  children: 'ChildWatchRemoved',
  persistent: 'PersistentWatchRemoved',
  recursive: 'PersistentWatchRemoved',
} as const;

export function eventText(state: string, type = 'None', path = 'null', zxid = -1): string {
  return `\nWATCHER::\n\nWatchedEvent state:${state} type:${type} path:${path} zxid: ${zxid}`;
}

/** The watches of one session, reported as zkCli's single watcher reports them. */
export class ShellWatches {
  private readonly print: (text: string) => void;
  /** `kind path`, to name the kinds that `remove` ends. */
  private readonly active = new Set<string>();
  private last: WatchEvent | null = null;

  constructor(print: (text: string) => void) {
    this.print = print;
  }

  readonly onEvent = (event: WatchEvent): void => {
    const { type, path, zxid } = event;
    // Overlapping watches receive the same object.
    if (type === 'resync' || event === this.last) return;
    this.last = event;
    if (type !== 'childrenChanged') this.active.delete(`data ${path}`);
    if (type !== 'dataChanged') this.active.delete(`children ${path}`);
    this.print(eventText('SyncConnected', EVENT_TYPES[type], path, zxid ?? -1));
  };

  added(kind: keyof typeof REMOVAL_TYPES, path: string): void {
    this.active.add(`${kind} ${path}`);
  }

  async remove(zk: Client, path: string, selection: WatchSelection): Promise<void> {
    await zk.removeWatches(path, selection);
    const types = new Set<string>();
    for (const [kind, type] of Object.entries(REMOVAL_TYPES)) {
      const isSelected = selection === 'any' || selection === kind;
      if (isSelected && this.active.delete(`${kind} ${path}`)) types.add(type);
    }
    for (const type of types) this.print(eventText('SyncConnected', type, path));
  }
}
