import { expect, it } from 'vitest';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { isOnLoopback } from './quorum-port.ts';

it.each([
  [['127.0.0.1', 'localhost', '::1'], false, true],
  [['127.0.0.1', 'localhost'], true, false],
  [['127.0.0.1', 'zk2'], false, false],
  [['0.0.0.0', '127.0.0.1'], false, false],
])('members at %j with quorumListenOnAllIPs=%s are on loopback: %s', (hosts, all, expected) => {
  const servers = hosts.map((host) => ({ addresses: [{ host }] }));
  const config = { quorumListenOnAllIPs: all, servers } as unknown as EnsembleConfig;
  expect(isOnLoopback(config)).toBe(expected);
});
