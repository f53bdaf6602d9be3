import { expect, it } from 'vitest';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { CURRENT_MS } from '../../../common/protocol/use.ts';
import { Identities } from '../../../core/state/identities.ts';
import { RefusalLog } from '../../refusals/log.ts';
import { PolicyMonitor } from './monitor.ts';

it('reports a new refusal after a flood of old ones, even if the list was never read', () => {
  const clock = new SimClock();
  const monitor = new PolicyMonitor(new RefusalLog(clock, silentLogger), clock);
  const from = {
    remoteAddress: '::1',
    identities: Identities.none,
    attachment: null,
    openUse: () => null,
  };
  const refuse = (tenant: string): void =>
    monitor.refused({ tenant, entry: '/', reason: 'watches', isDryRun: false, path: '/a' }, from);
  for (let i = 0; i < 1_000; i++) refuse(`old${i}`);
  clock.advance(CURRENT_MS + 1_000);
  monitor.record.tick([]);
  refuse('new');
  expect(monitor.current).toMatchObject([{ tenant: 'new' }]);
});
