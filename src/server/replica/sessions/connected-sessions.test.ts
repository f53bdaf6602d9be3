import { expect, it } from 'vitest';
import { Writer } from '../../../common/base/writer.ts';
import { Err } from '../../../common/protocol/constants.ts';
import { SessionLeases } from '../../../core/liveness/leases.ts';
import type { ApplyOutcome } from '../../../core/state/outcome.ts';
import { State } from '../../../core/state/state.ts';
import type { AttachedClient } from './attachment.ts';
import { ConnectedSessions } from './connected-sessions.ts';
import type { SessionIdGenerator } from './session-ids.ts';

it.each([
  ['is repeated while its client waits', false, ['attach 0', 'attach 5']],
  ['ends if its client has given up', true, ['attach 0', 'close']],
])('an attachment that another has overtaken %s', (_, isInputEnded, expected) => {
  const done: string[] = [];
  const sink = {
    begin(_kind: number, _high: number, _low: number, generation: number): Writer {
      done.push(`attach ${generation}`);
      return new Writer(64);
    },
    end(): void {},
  };
  const sessions = new ConnectedSessions(
    new State({ seed: [1, 2] }),
    {} as SessionIdGenerator,
    sink,
    0,
    new SessionLeases(1_000, 100),
    { take: () => true },
  );
  const client = { opening: 0, isInputEnded, onDetached: () => done.push('close') };
  const request = { timeoutMs: 6_000, passwordHash: new Uint8Array(32), askedMs: 0 };
  sessions.leaderIs(1, 0);
  sessions.attach(client as unknown as AttachedClient, 0, 1, request);
  const moved = { sequence: client.opening, error: Err.sessionMoved, generation: 5 };
  sessions.deliverAttachment({ ...moved, sessionHigh: 0, sessionLow: 1 } as ApplyOutcome, null, 0);
  expect(done).toEqual(expected);
});
