import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { fromBase64 } from '../data.ts';
import { type Difference, differenceOf } from '../difference.ts';
import { gunzip } from '../gzip.ts';
import { Note, SCROLLABLE } from '../ui/parts.tsx';

const KINDS: Record<string, string> = { '+': 'added', '-': 'removed', ' ': 'same' };

async function expanded(data: string | null): Promise<Uint8Array> {
  const stored = fromBase64(data ?? '');
  return (await gunzip(stored)) ?? stored;
}

/** Both values are base64. */
export function DataDifference(props: { before: string | null; after: string | null }): VNode {
  const { before, after } = props;
  const [difference, setDifference] = useState<Difference | null>(null);
  useEffect(() => {
    let isCurrent = true;
    void Promise.all([expanded(before), expanded(after)]).then(([from, to]) => {
      if (isCurrent) setDifference(differenceOf(from, to));
    });
    return () => {
      isCurrent = false;
    };
  }, [before, after]);
  if (difference === null) return <Note>Loading…</Note>;
  if (difference.lines.length === 0) return <Note>The content is the same.</Note>;
  return (
    <pre class="difference" {...SCROLLABLE}>
      {difference.lines.map((line, index) => (
        <span key={index} class={KINDS[line.charAt(0)] ?? 'punctuation'}>
          {line}
        </span>
      ))}
      {difference.isCut && (
        <span class="punctuation">The difference is too long to show whole.</span>
      )}
    </pre>
  );
}
