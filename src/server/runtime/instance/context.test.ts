import { expect, it, vi } from 'vitest';
import { silentLogger } from '../../../common/io/logger.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { Op } from '../../../common/protocol/constants.ts';
import { loadConfig } from '../../config/load.ts';
import { HEALTHY, serviceState } from '../../health/service-state.ts';
import { Session } from '../../port/keeper/keeper.test-helper.ts';
import { TestServer } from '../../port/test-server.test-helper.ts';
import { createContext } from './context.ts';

const none = { readFile: () => '', environment: {}, definitions: [], flags: [] };

function options(maxCnxns = 0) {
  const { config } = loadConfig({ file: null, memoryBytes: 2 ** 32, ...none });
  if (config === null) throw new Error('the defaults are allowed');
  return {
    config: { ...config, maxCnxns },
    io: { secrets: new NodeSecrets(), logger: silentLogger },
    replica: new TestServer().replica,
    hasDiskSpace: () => true,
    isExhausted: () => false,
    availability: { isolation: null },
    service: () => serviceState(HEALTHY),
    descriptorsMax: 1_024,
    openBackup: () => Promise.reject(new Error('no storage')),
    pollPolicy: () => Promise.reject(new Error('no ensemble')),
    pollUse: () => Promise.reject(new Error('no ensemble')),
    answerOperator: () => Promise.reject(new Error('no commands')),
    fourLetterWord: () => null,
    changeBuffer: null,
  };
}

it('an unsupported hash fails the start, not the first authentication', () => {
  const usual = options();
  expect(createContext(usual).limits.outstandingMax).toBe(65_536);
  const lacking = { ...usual.config, digestAlg: 'SHA3-999' };
  expect(() => createContext({ ...usual, config: lacking })).toThrow(
    'DigestAuthenticationProvider.digestAlg: this Node.js build does not support SHA3-999',
  );
});

it('clients leave file descriptors to the log and to snapshots', () => {
  const most = (maxCnxns: number, descriptorsMax: number): number =>
    createContext({ ...options(maxCnxns), descriptorsMax }).limits.connectionsMax;
  expect(most(0, 1_024)).toBe(768);
  expect(most(100, 1_024)).toBe(100);
  expect(most(0, 64)).toBe(32);
  expect(most(0, -1)).toBe(0);
});

it('a write counts for the memory limit before the rest of its log entry is applied', () => {
  const server = new TestServer({ frameBytesMax: 1_000_000 });
  const { replica, state } = server;
  const { memoryFull } = createContext({ ...options(), replica });
  const zk = new Session(server);
  Object.assign(state.tree, { maxBytes: state.bytesUsed + 500_000 });
  // The reply can leave here, and the client's next write can arrive.
  const beforeEntryEnds: boolean[] = [];
  const applied = state.applied.bind(state);
  vi.spyOn(state, 'applied').mockImplementation((slot) => {
    beforeEntryEnds.push(memoryFull());
    applied(slot);
  });
  expect(memoryFull()).toBe(false);
  zk.create('/large', { data: 'x'.repeat(600_000) });
  expect(memoryFull()).toBe(true);
  zk.call(Op.delete, { path: '/large', version: -1 });
  expect(beforeEntryEnds).toEqual([true, false]);
});
