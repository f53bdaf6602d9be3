import { expect, it } from 'vitest';
import { obstacleOf } from './plan.ts';

const TEXT = 'server.1=a:2888:3888\nserver.2=b:2888:3888';
const OBSERVER = 'server.4=d:2888:3888:observer';

it.each([
  [null, [], 'it cannot reach server 2 at b:2888'],
  [null, [2], 'it cannot reach server 2 at b:2888, although that server has connected to this one'],
  [TEXT, [], 'server 2 answers, but has not connected to the quorum port of this server'],
  [`${TEXT}\n${OBSERVER}`, [2], `this server has no server.4, but server 2 has ${OBSERVER}`],
])('a blocked bootstrap names its cause (%#)', (text, askedBy, detail) => {
  const facts = { serverId: 1, text: TEXT, askedBy: new Set(askedBy), waitedMs: 60_000 };
  const outcome = text ? { state: 'reply', reply: { text } } : { state: 'silent', reply: null };
  const note = { serverId: 2, address: { host: 'b', port: 2888 }, ageMs: 0, ...outcome };
  expect(obstacleOf({ kind: 'wait', reason: 'peers' }, facts, [note])?.detail).toBe(detail);
});
