import { expect, it } from 'vitest';
import type { SessionState } from './core/deliveries.ts';
import type { StateChange } from './state-change.ts';
import { StateStream } from './state-stream.ts';

function changeTo(state: SessionState): StateChange {
  return { kind: 'state', state, sessionId: 1n, code: 0, server: null, cause: null };
}

it('a state iterator gets the changes from its creation, not from its first next', async () => {
  const states = new StateStream();
  states.tell(changeTo('connected'));
  const changes = states.iterate();
  states.tell(changeTo('suspended'));
  states.tell(changeTo('closed'));
  const heard: string[] = [];
  for await (const { state } of changes) heard.push(state);
  expect(heard).toEqual(['suspended', 'closed']);
});
