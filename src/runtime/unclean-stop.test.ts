import { writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { inspectHost } from '../io/node/lock/lock-host.ts';
import { TestRun } from '../test-kit/running-server.test-helper.ts';

const uncleanStops = ({ said }: TestRun) =>
  said.messages.filter((message) => message.includes('did not stop cleanly')).length;

it('logs a lock that the previous process did not release, and nothing after a clean stop', async () => {
  const first = await TestRun.start([]);
  const { directory } = first;
  await first.end(true);
  const second = await TestRun.start([], { directory });
  await second.end(true);
  const own = `${directory}/data/quoll`;
  // The claim of a process that had this process's id, but another start time.
  writeFileSync(`${own}/lock-${process.pid}-1-${(await inspectHost(own)).boot}`, '');
  const third = await TestRun.start([], { directory });
  onTestFinished(() => third.end());
  expect([first, second, third].map(uncleanStops)).toEqual([0, 0, 1]);
});
