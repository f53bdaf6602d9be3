import { describe, expect, it } from 'vitest';
import { assert } from '../../../common/base/assert.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { ListenerSet } from '../../../common/io/listener-set.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import type { Network } from '../../../common/io/network.ts';
import { load } from '../../config/load.test-helper.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { rehearseQuorumPort } from '../seed/rehearsal.ts';
import { isOnLoopback, openQuorumPort } from './quorum-port.ts';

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

describe('a quorum port that cannot be bound for a minute', () => {
  function machine(host: string, code: string, line: string) {
    const lines = ['dataDir=/d', `server.1=${host}:2888:3888`, 'server.2=b:2888:3888', line];
    const { config } = load({ file: lines.join('\n'), files: { '/d/myid': '1' } });
    const ensemble = config?.ensemble;
    assert(config != null && ensemble != null, 'the file is invalid');
    let nowMs = 0;
    const after = (ms: number, task: () => void): (() => void) => {
      nowMs += ms;
      queueMicrotask(task);
      return () => {};
    };
    const listen = async (): Promise<unknown> => {
      if (nowMs < 60_000) throw Object.assign(new Error(code), { code });
      return { port: 2888, close: async () => {} };
    };
    const network = { listen } as unknown as Network;
    const io = { clock: { after } as Clock, logger: silentLogger };
    const sockets = new ListenerSet(network, () => null);
    const listener = {
      listenOn: sockets.listenOn.bind(sockets),
      get port() {
        return sockets.first?.port ?? 0;
      },
    };
    const outcomeOf = (binding: Promise<void>): Promise<string> =>
      binding.then(
        () => `bound after ${nowMs / 1_000} s`,
        (error: Error) => `${error.name} after ${nowMs / 1_000} s`,
      );
    return {
      start: () => outcomeOf(openQuorumPort(listener, ensemble, io)),
      takeOver: () => outcomeOf(rehearseQuorumPort(config, network, false, io)),
    };
  }

  it.each([
    ['192.0.2.1', 'EADDRNOTAVAIL', '', 'QuorumPortError after 2 s'],
    ['192.0.2.1', 'EADDRNOTAVAIL', 'electionPortBindRetry=-1', 'QuorumPortError after 2 s'],
    ['192.0.2.1', 'EADDRNOTAVAIL', 'electionPortBindRetry=60', 'QuorumPortError after 59 s'],
    ['192.0.2.1', 'EADDRNOTAVAIL', 'electionPortBindRetry=61', 'bound after 60 s'],
    ['[2001:db8::1]', 'EADDRNOTAVAIL', 'electionPortBindRetry=0', 'bound after 60 s'],
    ['192.0.2.1', 'EADDRINUSE', 'electionPortBindRetry=0', 'QuorumPortError after 0 s'],
  ])('at %s, with %s and "%s": %s', async (host, code, line, expected) => {
    expect(await machine(host, code, line).start()).toBe(expected);
    expect(await machine(host, code, line).takeOver()).toBe(expected);
  });

  it('is tried without a limit if the line has a host name', async () => {
    const { start } = machine('a', 'EADDRNOTAVAIL', 'electionPortBindRetry=1');
    expect(await start()).toBe('bound after 60 s');
  });
});
