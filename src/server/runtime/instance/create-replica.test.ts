import { expect, it } from 'vitest';
import { CommandFlag } from '../../../core/state/command.ts';
import { configOf } from '../../config/load.test-helper.ts';
import { flagsOf } from './create-replica.ts';

it('accepts x509 ACLs with a TLS port that has no key store, as ZooKeeper does', () => {
  const x509 = (...lines: string[]) => flagsOf(configOf(...lines)) & CommandFlag.x509Enabled;
  expect(x509('clientPort=2181')).toBe(0);
  expect(x509('clientPort=2181', 'secureClientPort=2281')).toBe(CommandFlag.x509Enabled);
});
