import { expect, it } from 'vitest';
import { StateChange } from './core/deliveries.ts';
import { StateStream } from './state-stream.ts';

it('a state iterator gets the changes from its creation, not from its first next', async () => {
  const states = new StateStream();
  states.tell(new StateChange('connected', 1n, 0));
  const changes = states.iterate();
  states.tell(new StateChange('suspended', 1n, 0));
  states.tell(new StateChange('closed', 1n, 0));
  const heard: string[] = [];
  for await (const { state } of changes) heard.push(state);
  expect(heard).toEqual(['suspended', 'closed']);
});
