import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { JobProgress } from '../../admin/http/api-types.ts';
import { type Query, runJob } from '../api.ts';
import { formatCount } from '../format.ts';

const PHASES: Record<JobProgress['phase'], string> = {
  read: 'Reading',
  compare: 'Comparing',
  write: 'Writing',
  delete: 'Deleting',
  acl: 'Setting ACLs',
};

export interface Job<T> {
  run(query: Query, body: object): Promise<T>;
  /** Null unless a request is running. */
  progress: VNode | null;
}

/** Runs a subtree operation. Unmounting disconnects, which stops it. */
export function useJob<T>(name: string): Job<T> {
  const controller = useMemo(() => new AbortController(), []);
  const [state, setState] = useState<JobProgress | 'started' | null>(null);
  useEffect(() => () => controller.abort(), []);
  const run = (query: Query, body: object): Promise<T> => {
    setState('started');
    return runJob<T>(`subtree/${name}`, query, body, setState, controller.signal).finally(() =>
      setState(null),
    );
  };
  if (state === null) return { run, progress: null };
  const { phase, done, total } =
    state === 'started' ? { phase: null, done: 0, total: null } : state;
  const progress = (
    <div role="status">
      {phase === null ? 'Working…' : `${PHASES[phase]}: ${formatCount(done)}`}
      {total !== null && ` of ${formatCount(total)}`}
      {total === null ? <progress key="unknown" /> : <progress value={done} max={total} />}
      <small>Stopping does not undo what has been changed.</small>
    </div>
  );
  return { run, progress };
}
