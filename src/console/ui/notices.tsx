import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Notice, watchNotices } from '../notices.ts';
import { Warnings } from './parts.tsx';

const TEXTS: Record<Notice, string> = {
  readOnly:
    'The server answered in read-only mode, without a quorum. This page may show old data, and changes are refused.',
  busy: 'The server has too many requests, so this page refreshes more slowly and may show old data.',
};

export function Notices(): VNode {
  const [notices, setNotices] = useState<Notice[]>([]);
  useEffect(() => watchNotices(setNotices), []);
  return <Warnings of={notices.map((notice) => TEXTS[notice])} />;
}
