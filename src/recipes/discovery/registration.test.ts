import { expect } from 'vitest';
import { OperationTimeoutError } from '../../client/errors.ts';
import { inSimulatedTime, pass, REACTION_MS, SimulatedScene } from '../simulated.test-helper.ts';
import { Service } from './service.ts';

const it = inSimulatedTime();

it.each([
  ['curator', [10, 20, 30, 40]],
  ['curator', [40, 30, 20, 10]],
  ['dubbo', [10, 20, 30, 40]],
  ['dubbo', [40, 30, 20, 10]],
])(
  'after an outage, the %s layout shows the last of the updates that timed out after %j ms',
  async (layout, timeouts) => {
    const { zk, proxy } = await (await SimulatedScene.standalone()).cuttable();
    const service = await new Service(zk, '/service', { layout }).start();
    const registration = await service.register({ address: 'host', port: 1 });
    proxy.refuse();
    const updates = timeouts.map((timeoutMs, i) =>
      registration.update({ payload: { step: `${i}` } }, { timeoutMs }),
    );
    await Promise.all(
      updates.map((update) => expect(update).rejects.toThrow(OperationTimeoutError)),
    );
    proxy.accept();
    await pass(REACTION_MS);
    expect([...service.values()]).toMatchObject([{ payload: { step: '3' } }]);
    await registration.update({ isEnabled: true });
    expect([...service.values()]).toMatchObject([{ payload: { step: '3' } }]);
  },
);
