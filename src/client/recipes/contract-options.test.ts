// Every method of the client and of the recipes accepts a grant as its options.
import { describe, expect } from 'vitest';
import { captureWarnings } from '../../../test/kit/recipes/recipes.test-helper.ts';
import { MIRROR_CALLS, OTHER_CALLS } from '../../../test/kit/recipes/repeated-calls.test-helper.ts';
import {
  inSimulatedTime,
  SimulatedRecipeTestbed,
  soon,
} from '../../../test/kit/recipes/simulated.test-helper.ts';
import * as q from '../../entry/client.ts';

/** The calls that take no options or get none from the table, or whose errors it ignores. */
const WITHOUT_OPTIONS =
  /^(Client|ChangeStream)\.close$|\.(reconfig|stateChanges|on[A-Z]\w+)$|^Cache\.changes|^Balancer/;
const CALLS = [...OTHER_CALLS, ...MIRROR_CALLS].filter(({ name }) => !WITHOUT_OPTIONS.test(name));

let zk: q.Client;
const it = inSimulatedTime(async () => {
  zk = await (await SimulatedRecipeTestbed.standalone()).client();
});

/** The error of each call with these options, or `ok`. */
async function outcomesWith(options: object): Promise<[name: string, outcome: string][]> {
  const outcomes: [string, string][] = [];
  for (const [i, { name, open, invoke }] of CALLS.entries()) {
    const path = `/call-${i}`;
    const subject = await open(zk, path);
    outcomes.push([name, await invoke(subject as never, options, path).then(() => 'ok', String)]);
  }
  return outcomes;
}

const GRANTS: Record<string, () => Promise<object>> = {
  'a lock': () => new q.ReadWriteLock(zk, '/lock').write.acquire(),
  'a spread lock': async () => ({ ...(await new q.Mutex(zk, '/lock').acquire()), timeoutMs: 9e3 }),
  'a partition': async () => {
    const member = await new q.PartitionAssignment(zk, '/shards', 1).join('me', () => {});
    await soon(() => member.owned.size).toBe(1);
    return member.owned.get('0') as q.Ownership;
  },
};

describe.each(Object.entries(GRANTS))('%s as options', (_, obtain) => {
  it('suits every call', async () => {
    const warnings = captureWarnings();
    const outcomes = await outcomesWith(await obtain());
    expect([outcomes.filter(([, outcome]) => outcome !== 'ok'), warnings]).toEqual([[], []]);
  });

  it('gives its signal, and hides no misnamed option', async () => {
    const grant = (await obtain()) as q.Holding;
    const misnamed = { ...grant, expectedVersion: 1 };
    await expect(zk.setData('/', '', misnamed)).rejects.toThrow('"expectedVersion"');
    await zk.delete(grant.path);
    await expect(zk.put('/a', '', grant)).rejects.toThrow(q.LockLostError);
  });
});

it('a job or an AbortController as options gives its signal', async () => {
  const queue = new q.Queue(zk, '/jobs', q.json());
  await queue.put('mail');
  const [job, controller] = [await queue.take(), new AbortController()];
  const calls = (options: q.CallOptions) => [
    zk.createRecursive(`/a/${zk.newId()}`, '', options),
    zk.put('/c/d', '', options),
    new q.Counter(zk, '/count').increment(options),
    // It has an option `data`, and a job has a field of that name.
    (async () => zk.changes('/', options).close())(),
  ];
  await Promise.all([...calls(job), ...calls(controller)]);
  controller.abort('stopped');
  const outcomes = await Promise.all(calls(controller).map((call) => call.catch(String)));
  expect(outcomes).toEqual(['stopped', 'stopped', 'stopped', 'stopped']);
});

it('an object that inherits its signal hides no option', async () => {
  const { signal } = new AbortController();
  for (const carrier of [new AbortController(), Object.create({ signal })]) {
    const options = Object.assign(carrier, { version: 0 });
    await expect(zk.deleteRecursive('/a', options)).rejects.toThrow('unknown option "version"');
  }
});
