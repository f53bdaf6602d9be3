import { beforeEach, describe, expect, it } from 'vitest';
import { utf8Encode } from '../../../common/base/utf8.ts';
import type { Datagrams } from '../../../common/io/datagrams.ts';
import { DiskError } from '../../../common/io/disk.ts';
import { SimDatagrams } from '../../../common/io/memory/datagrams.ts';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import { NetworkWorld, type SimHost, SimNetwork } from '../../../common/io/memory/network.ts';
import { SimProcess } from '../../../common/io/memory/process.ts';
import { ProcessClock } from '../../../common/io/memory/process-clock.ts';
import { SimWorld } from '../../../common/io/memory/world.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeCiphers } from '../../../common/io/node/crypto/ciphers.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import type { Fact } from '../../../core/gossip/member.ts';
import { load } from '../../config/load.test-helper.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Replica } from '../../replica/replica.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import type { Io } from '../../runtime/io.ts';
import { standaloneGossipRole } from '../../runtime/roles/standalone.ts';
import { writeAll } from '../../storage/files.ts';
import { GENESIS_HASH } from '../../storage/log/record.ts';
import type { Storage } from '../../storage/storage.ts';
import { type AgentOptions, GossipAgent } from './agent.ts';
import type { DriverOptions } from './driver.ts';
import { observerEndpoint } from './meta.ts';

const LINES = ['dataDir=/d', 'gossip.port=7', 'gossip.address=localhost'];

let world: SimWorld;
let host: SimHost;
let process: SimProcess;
let disk: SimDisk;
let logged: string[];
let faults: unknown[];
/** Opening the port fails as long as this is set. */
let lastError: Error | null;

function configOf(): ServerConfig {
  const { config } = load({ file: LINES.join('\n') });
  if (config === null) throw new Error('no configuration');
  return config;
}

function newAgent(config: ServerConfig = configOf(), role?: AgentOptions['role']): GossipAgent {
  const clock = new ProcessClock(process, { wallAheadMs: 0, rate: 1 });
  const real = new SimDatagrams(process, host);
  const datagrams: Datagrams = {
    addressTowards: (peer) => real.addressTowards(peer),
    open: (...args) => (lastError === null ? real.open(...args) : Promise.reject(lastError)),
  };
  const log = (fields: object, message: string): void => {
    logged.push('error' in fields ? `${message}: ${fields.error}` : message);
  };
  const io: Io = {
    clock,
    disk,
    datagrams,
    network: new SimNetwork(process, host),
    secrets: new NodeSecrets(),
    checksums: new NodeChecksums(),
    ciphers: new NodeCiphers(),
    logger: {
      debug: (fields, message) => log(fields, `debug ${message}`),
      info: log,
      warn: log,
      error: log,
    },
    hooks: {
      onRecovering: () => {},
      onDecided: () => {},
      onApplied: () => {},
      onLeader: () => {},
      onGossipFailed: (error) => faults.push(error),
    },
  };
  const id = new Uint8Array(16).fill(1);
  const quorums = { voters: [{ id: 1, weight: 1, group: 0 }] };
  const configuration = { id: 1, quorums, observers: [] };
  const paxos = {
    status: { role: 'leader', leaderId: 1, ballot: { round: 1, replica: 1 }, configuration },
  };
  const agent = GossipAgent.for({
    guard: { mayGossipTo: () => true },
    config,
    io,
    role: role ?? standaloneGossipRole(config),
    storage: { identity: { replicaId: id, clusterId: id } } as unknown as Storage,
    replica: {
      paxos,
      state: { slot: 3, zxid: 4 },
      hasLeader: true,
      turn: new EventLoopTurn(io.clock),
    } as unknown as Replica,
    membership: () => null,
    applied: () => ({ slot: 0, hash: GENESIS_HASH }),
    clientPort: () => 2181,
    load: () => 0,
    reader: null,
  });
  if (agent === null) throw new Error('no agent');
  return agent;
}

/** The role of a dynamic observer that has joined these servers. */
function outside(servers: readonly unknown[]): AgentOptions['role'] {
  return {
    serverId: 999,
    isDynamic: true,
    servers,
    gossipEndpoint: (gossip: never, findHost: never) =>
      observerEndpoint(gossip, findHost, () => Promise.resolve(2_888)),
  } as unknown as AgentOptions['role'];
}

function joining(): ServerConfig {
  const { config } = load({ file: 'dataDir=/d\ngossip.join=127.0.0.1' });
  if (config === null) throw new Error('no configuration');
  return config;
}

const run = (ms: number): Promise<void> => world.run(ms * 1_000);
const incarnationOf = (agent: GossipAgent) => agent.driver?.gossip.rows[0]?.incarnation;

async function put(path: string, text: string): Promise<void> {
  const file = await disk.open(path, 'create');
  await writeAll(file, [utf8Encode(text)], 0);
  await file.close();
}

beforeEach(async () => {
  world = new SimWorld(1);
  host = new NetworkWorld(world).addHost('localhost');
  process = new SimProcess(world, 'test');
  disk = new SimDisk();
  await disk.makeDirectory('/d/quoll');
  [logged, faults, lastError] = [[], [], null];
});

describe('the gossip agent', () => {
  it('starts, counts its incarnations, and frees its port', async () => {
    for (const expected of [1, 2, 3]) {
      const agent = newAgent();
      agent.start();
      await run(1_500);
      expect(incarnationOf(agent)).toBe(expected);
      await agent.stop();
      expect([host.sockets.size, host.ports.size]).toEqual([0, 0]);
    }
    expect(logged).toEqual([]);
  });

  it('logs once that it hears from none of its peers', async () => {
    const agent = newAgent(configOf(), outside([]));
    agent.start();
    await run(25_000);
    expect(logged).toEqual([]);
    await run(60_000);
    expect(logged).toEqual([expect.stringContaining('gossip: no peer responds')]);
    await agent.stop();
  });

  it('logs a failed start once, and starts later', async () => {
    lastError = new Error('EADDRINUSE');
    const agent = newAgent();
    agent.start();
    await run(25_000);
    expect(logged).toEqual(['gossip: failed; restarting in 10 seconds: Error: EADDRINUSE']);
    expect([agent.driver, faults.length > 0]).toEqual([null, true]);
    lastError = null;
    await run(10_000);
    expect(agent.driver?.gossip.rows).toHaveLength(1);
  });

  it.each([
    ['too long', 'h'.repeat(253)],
    ['not ASCII', 'b\u00fccher.example'],
  ])('names a host that is %s for gossip, at the start and later', async (_, name) => {
    const role = { ...outside([]), publishedLine: null as unknown };
    const agent = newAgent(configOf(), role as AgentOptions['role']);
    agent.start();
    await run(1_500);
    role.publishedLine = { addresses: [{ host: name, quorumPort: 2_888, electionPort: 3_888 }] };
    agent.refresh();
    await run(25_000);
    expect(logged).toEqual([expect.stringContaining(`cannot advertise ${name}:3888: use a`)]);
    role.publishedLine = null;
    await run(10_000);
    expect(agent.driver?.gossip.rows).toHaveLength(1);
  });

  it('restarts with a higher incarnation after a disk error, which is not reported as a bug', async () => {
    const agent = newAgent();
    agent.start();
    await run(1_500);
    const { driver } = agent;
    // The driver does this when it cannot save an incarnation.
    await driver?.stop();
    Reflect.get(driver as object, 'options').onFailed(new DiskError('EIO', '/d', 'EIO'));
    expect(faults).toEqual([]);
    await run(12_000);
    expect(incarnationOf(agent)).toBe(2);
  });

  it('logs servers that join and leave, and dynamic observers at a lower level', async () => {
    const agent = newAgent();
    agent.start();
    await run(1_500);
    const own = agent.driver?.gossip.rows[0]?.meta;
    if (own == null) throw new Error('it says nothing of itself');
    const said = { status: 'alive', incarnation: 1, life: 1, counter: 1 } as const;
    const server = { ...said, id: 'aa', meta: own };
    const reader = { ...said, id: 'bb', meta: { ...own, role: 'observer', serverId: 0 } } as const;
    const { onChange } = (agent.driver as unknown as { options: DriverOptions }).options;
    for (const kind of ['joined', 'updated', 'suspected', 'cleared', 'forgotten'] as const) {
      onChange({ kind, id: 'aa', incarnation: 1, member: server });
    }
    onChange({ kind: 'joined', id: 'bb', incarnation: 1, member: reader });
    expect(logged).toEqual([
      'gossip: member joined',
      'gossip: member suspected',
      'gossip: member recovered',
      'debug gossip: member joined',
    ]);
  });

  it('of a dynamic observer binds a free port on its address towards a voter', async () => {
    const line = { id: 1, role: 'participant', weight: 1, group: 0, client: null } as const;
    const addresses = [{ host: 'localhost', quorumPort: 2, electionPort: 3 }];
    const servers: (typeof line & { addresses: typeof addresses })[] = [];
    const agent = newAgent(joining(), outside(servers));
    agent.start();
    await run(1_500);
    expect(logged[0]).toContain('no voter is known yet');
    servers.push({ ...line, addresses });
    await run(12_000);
    const port = agent.driver?.ports.socket.port ?? 0;
    expect(port).toBeGreaterThan(1_024);
    expect([...host.ports.keys()]).toEqual([port]);
    expect(agent.driver?.gossip.rows[0]?.meta).toMatchObject({
      address: `${host.address}:${port}`,
      role: 'observer',
      serverId: 0,
    });
  });

  it("of a dynamic observer needs only one voter's name to resolve", async () => {
    const line = { role: 'participant', weight: 1, group: 0, client: null } as const;
    const servers = ['is-down', 'localhost'].map((name, id) => {
      return { ...line, id, addresses: [{ host: name, quorumPort: 2, electionPort: 3 }] };
    });
    const agent = newAgent(joining(), outside(servers));
    agent.start();
    await run(1_500);
    expect(agent.driver?.gossip.rows).toHaveLength(1);
    expect(logged).toEqual([]);
  });

  it('leaks no socket when it repeatedly fails to find its address', async () => {
    const { config } = load({
      file: 'dataDir=/d\ngossip.join=127.0.0.1\ngossip.insecure=true\ngossip.address=zürich',
    });
    const agent = newAgent(config as ServerConfig, outside([]));
    agent.start();
    await run(35_000);
    expect(logged).toHaveLength(1);
    expect([host.sockets.size, host.ports.size]).toEqual([0, 0]);
  });

  it('follows a move that comes while it starts', async () => {
    const role = outside([]);
    const { gossipEndpoint } = role;
    let port = 4_001;
    role.gossipEndpoint = (...args) => {
      const at = { port };
      return gossipEndpoint(...args).then((endpoint) => ({ ...endpoint, ...at }));
    };
    const agent = newAgent(configOf(), role);
    agent.start();
    port = 4_002;
    await agent.rebind();
    await run(1_500);
    expect([...host.sockets.keys()]).toEqual([4_002]);
  });

  it('leaks no socket when it is stopped while starting', async () => {
    const agent = newAgent();
    agent.start();
    await agent.stop();
    await run(30_000);
    expect([host.sockets.size, host.ports.size]).toEqual([0, 0]);
  });

  it('ignores an incarnation that is too high for the current time', async () => {
    const agent = newAgent();
    agent.start();
    await run(1_500);
    const gossip = agent.driver?.gossip;
    if (gossip === null || gossip === undefined) throw new Error('no gossip');
    const said = { status: 'dead', life: 1, counter: 0, meta: null, accuser: null };
    const lie = { ...said, id: gossip.id, incarnation: 2 ** 52 - 1, ageTicks: 0 } as const;
    gossip.receive('ff'.repeat(16), { type: 'rumours', facts: [lie as Fact] }, null);
    expect([gossip.incarnation, gossip.counters.refusedFacts]).toEqual([1, 1]);
    await agent.stop();
  });

  it('derives an incarnation from the clock if the saved one is unreadable', async () => {
    await put('/d/quoll/incarnation', 'damaged');
    const agent = newAgent();
    agent.start();
    await run(1_500);
    expect(incarnationOf(agent)).toBeGreaterThan(1_600_000_000);
    expect(logged).toEqual([
      'gossip: cannot read the saved incarnation; deriving one from the clock',
    ]);
  });
});
