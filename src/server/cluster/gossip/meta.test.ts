import { describe, expect, it } from 'vitest';
import type { Meta } from '../../../core/gossip/member.ts';
import { load } from '../../config/load.test-helper.ts';
import type { GossipConfig, ServerConfig } from '../../config/server-config.ts';
import type { Replica } from '../../replica/replica.ts';
import { standaloneGossipRole } from '../../runtime/roles/standalone.ts';
import {
  fanoutOf,
  isSameMeta,
  memberEndpoint,
  metaOf,
  observerEndpoint,
  voterAddresses,
} from './meta.ts';

const SERVERS = [
  'server.1=zk1:2888:3888|other:2889:3889;2181',
  'server.2=[::2]:2888:3888;2181',
  'server.3=zk3:2888:3888:observer;2181',
  'server.4=zk4:2888:3888;2181',
];

function configOf(...lines: string[]): ServerConfig {
  const file = ['dataDir=/d', ...lines].join('\n');
  const { config } = load({ file, files: { '/d/myid': '2\n' } });
  if (config === null) throw new Error('no configuration');
  return config;
}

/** The part of a replica that gossip reads. */
function replicaOf(voters: readonly number[], role: 'leader' | 'follower' = 'follower'): Replica {
  const quorums = { voters: voters.map((id) => ({ id, weight: 1, group: 0 })) };
  const paxos = {
    status: {
      role,
      leaderId: 1,
      ballot: { round: 7, replica: 1 },
      configuration: { id: 1, quorums, observers: [] },
    },
  };
  return { paxos, state: { slot: 9, zxid: 5 } } as unknown as Replica;
}

function located(...lines: string[]) {
  const config = configOf(...lines);
  const { ensemble } = config;
  const role = ensemble === null ? standaloneGossipRole(config) : { ...ensemble, trustsLog: false };
  return { config, role, gossip: config.gossip as GossipConfig };
}

const found = (): Promise<string> => Promise.resolve('10.0.0.9');

describe('the gossip endpoint', () => {
  it('comes from the second port of the own line', () => {
    const { config } = located(...SERVERS);
    expect(memberEndpoint(config.ensemble)).toEqual({
      listenHost: '::2',
      host: '::2',
      port: 3888,
      bulkAddress: '[::2]:2888',
    });
    const everywhere = located(...SERVERS, 'quorumListenOnAllIPs=true');
    expect(memberEndpoint(everywhere.config.ensemble)).toMatchObject({
      listenHost: undefined,
      host: '::2',
    });
  });

  it('comes from gossip.port and gossip.address for a standalone server', async () => {
    const { gossip, role } = located('gossip.port=7', 'gossip.address=localhost');
    expect(await role.gossipEndpoint(gossip, found)).toEqual({
      listenHost: 'localhost',
      host: 'localhost',
      port: 7,
      bulkAddress: '',
    });
  });

  it('is detected by a dynamic observer unless it is configured', async () => {
    const openPort = () => Promise.resolve(77);
    const { gossip } = located('gossip.join=127.0.0.1');
    expect(await observerEndpoint(gossip, found, openPort)).toEqual({
      listenHost: '10.0.0.9',
      host: '10.0.0.9',
      port: 0,
      bulkAddress: '10.0.0.9:77',
    });
    const explicit = { ...gossip, port: 5, address: 'o1', listensEverywhere: true };
    expect(await observerEndpoint(explicit, found, openPort)).toMatchObject({
      listenHost: undefined,
      host: 'o1',
      port: 5,
    });
  });

  it('is absent for a standalone server without a port, and when gossip is disabled', () => {
    const lines = ['gossip.port=7', 'gossip.address=localhost'];
    expect(located().role).toBeNull();
    expect(located(...lines).role).not.toBeNull();
    expect(located(...SERVERS).gossip).not.toBeNull();
    expect(located(...SERVERS, 'gossip.enabled=false').gossip).toBeNull();
  });

  it('of each voter comes from the log once that has it, and from the files', () => {
    const { role } = located(...SERVERS);
    expect(voterAddresses(role, null)).toEqual(['zk1:3888', '[::2]:3888', 'zk4:3888']);
    const members = role.servers
      .slice(3)
      .map((server) => ({ ...server, identity: new Uint8Array(16) }));
    const membership = {
      number: 2,
      version: 1,
      members,
      hierarchical: false,
      electionSize: 0,
      writeSize: 0,
    };
    const trusting = ({ servers }: typeof role) => ({ servers, trustsLog: true });
    expect(voterAddresses(trusting(role), membership)).toEqual(['zk4:3888']);
    const moved = located('server.2=here:1:2', 'server.4=there:2888:3888').role;
    expect(voterAddresses(trusting(moved), membership)).toEqual(['zk4:3888', 'there:3888']);
    expect(voterAddresses(moved, membership)).toEqual(['here:2', 'there:3888']);
    const alone = located('gossip.port=7', 'gossip.address=localhost').role;
    expect(voterAddresses(alone, null)).toEqual([]);
  });
});

describe("a server's metadata", () => {
  const endpoint = { listenHost: 'a', host: 'a', port: 1, bulkAddress: 'a:2' };
  const say = (serverId: number, isDynamic = false): Meta =>
    metaOf({
      endpoint,
      replica: replicaOf([1, 2]),
      clientPort: 2181,
      load: 3,
      serverId,
      isDynamic,
    });

  it('has its role, addresses, progress and leader', () => {
    expect(say(2)).toMatchObject({
      role: 'voter',
      serverId: 2,
      address: 'a:1',
      bulkAddress: 'a:2',
      clientPort: 2181,
      leader: 1,
      leaderRound: 7,
      load: 3,
      appliedSlot: 9,
      appliedZxid: 5,
    });
    expect(say(3)).toMatchObject({ role: 'observer', serverId: 3 });
  });

  it('has no server id for a dynamic observer', () => {
    expect([say(0).serverId, say(1001).serverId]).toEqual([2 ** 31, 1001]);
    expect(say(1001, true)).toMatchObject({ role: 'observer', serverId: 0 });
  });

  it('is published again after any change', () => {
    const meta = say(2);
    expect(isSameMeta(meta, { ...meta })).toBe(true);
    for (const name of Object.keys(meta) as (keyof Meta)[]) {
      const other = typeof meta[name] === 'number' ? 99 : 'other';
      expect([name, isSameMeta(meta, { ...meta, [name]: other })]).toEqual([name, false]);
    }
  });

  it('has fanout 0 on a leader with other voters', () => {
    expect(fanoutOf(replicaOf([1, 2, 3], 'leader'), 1)).toBe(0);
    expect(fanoutOf(replicaOf([1, 2, 3]), 1)).toBe(8);
    expect(fanoutOf(replicaOf([1], 'leader'), 1)).toBe(4);
    expect(fanoutOf(replicaOf([1]), 2)).toBe(8);
  });
});
