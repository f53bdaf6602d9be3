import { Summary } from '../../../common/base/summary.ts';
import type { InstantPeer } from '../../../common/io/memory/instant-network.ts';
import {
  answersCommands,
  HEALTHY,
  type ServiceFacts,
  serviceState,
} from '../../health/service-state.ts';
import { TestServer } from '../../port/test-server.test-helper.ts';
import type { ProcessStatus } from '../process-status.ts';
import { versionText } from '../status.ts';
import { createFourLetterWords } from './words.ts';

export const WORDS: readonly string[] =
  'ruok isro srvr stat cons crst srst conf envi dump wchs wchc wchp dirs hash gtmk stmk mbrs mntr'.split(
    ' ',
  );

/** The parts of a status that follow from these facts. */
export function statusWith(
  facts: Partial<ServiceFacts>,
): Pick<ProcessStatus, 'service' | 'serving'> {
  const service = serviceState({ ...HEALTHY, ...facts });
  return { service: () => service, serving: () => answersCommands(service) };
}

export const STATUS: ProcessStatus = {
  version: versionText('0.1.0', '2026-11-23T05:36:07.123Z'),
  config: {
    fourLetterWhitelist: WORDS,
    dataDir: '/data',
    dataLogDir: '/log',
    tickTimeMs: 2_000,
    maxClientCnxns: 60,
    minSessionTimeoutMs: 4_000,
    maxSessionTimeoutMs: 40_000,
    listenBacklog: null,
  },
  serverId: 0,
  clientPort: 22181,
  securePort: -1,
  instance: null,
  ensemble: null,
  gossip: null,
  archive: null,
  clients: null,
  tls: () => null,
  lineage: { conflict: null, setAside: [] },
  lateWrites: { isDetected: false },
  corruptFiles: { count: 0 },
  uptimeMs: 7_200_000,
  storage: {
    snapshotMs: new Summary(),
    snapshotLoadMs: new Summary(),
    replayedCommands: new Summary(),
    replayMs: new Summary(),
    loadMs: new Summary(),
    snapshotsFailed: () => 1,
    snapshotCount: () => 3,
    historyMs: () => 90_000_000,
    undoShortfall: () => null,
    undoBytes: () => 4_096,
    logBytes: () => 4_096,
  },
  loopDelay: null,
  phase: 'running',
  mode: () => 'standalone',
  ...statusWith({}),
  diskUsage: {
    dataDir: { bytes: 478 },
    logDir: { bytes: 67_109_337 },
    usedBytes: 67_109_815,
    volume: null,
  },
  diagnosis: () => null,
  limitUsage: () => [],
  sequenceCounter: () => 0,
  process: {
    environment: () => [
      ['host.name', 'localhost'],
      ['java.version', '20.19.0'],
    ],
    openFileDescriptors: () => 44,
    maxFileDescriptors: () => 1_024,
  },
};

/** A healthy follower's view, with majority quorums. It does not say whom it is connected to. */
export const ENSEMBLE = {
  paxos: { configuration: { quorums: { electionSize: 0, writeSize: 0 } } },
  membershipText: () => '',
  hasMembershipMismatch: () => false,
  differingLine: () => undefined,
  connectedTo: () => undefined,
  followers: () => null,
  admission: () => null,
};

/** A server that answers four-letter words from a fixed status. */
export function wordServer(status: Partial<ProcessStatus> = {}): TestServer {
  const server = new TestServer();
  const { refusalLog } = server.context;
  const fourLetterWord = createFourLetterWords({ ...STATUS, refusalLog, ...status });
  Object.assign(server.context, { fourLetterWord });
  return server;
}

export function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (c) => c.charCodeAt(0));
}

/** Sends a word on a connection of its own. */
export function send(server: TestServer, word: string): InstantPeer {
  const peer = server.network.dial();
  peer.send(ascii(word));
  server.clock.settle();
  return peer;
}

export function received(peer: InstantPeer): string {
  return new TextDecoder().decode(peer.received);
}

export function ask(server: TestServer, word: string): string {
  return received(send(server, word));
}
