import { describe, expect, it } from 'vitest';
import { Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import { FrameType } from './frames.ts';
import { decodeHello, Purpose } from './hello.ts';
import { NamedNetwork, NO_CHECKSUMS } from './named-network.test-helper.ts';
import { plainLink } from './out-link.test-helper.ts';
import { peerTime } from './peer-timeouts.test-helper.ts';

const IDENTITY = new Uint8Array(16).fill(3);

function linkTo(hosts: readonly string[]) {
  const clock = new SimClock();
  const network = new NamedNetwork(clock);
  const said: string[] = [];
  const warned: unknown[] = [];
  const logger = { ...silentLogger, warn: ({ reason }) => warned.push(reason) };
  const link = plainLink({
    io: {
      network,
      checksums: NO_CHECKSUMS,
      turn: new EventLoopTurn(clock),
      logger,
      ...peerTime(() => clock.monotonicMs(), logger),
    },
    clock,
    addresses: hosts.map((host) => ({ host, port: 2888 })),
    hello: {
      purpose: Purpose.messages,
      clusterId: IDENTITY,
      serverId: 1,
      identity: IDENTITY,
      toServerId: 3,
      line: 'zk1:2888:3888',
    },
    identity: IDENTITY,
    onOpen: () => said.push('open'),
    onClosed: () => said.push('closed'),
  });
  clock.settle();
  return { clock, network, link, said, warned };
}

describe('the link to another server', () => {
  it('resolves the name at each connect, so that a server may move', () => {
    const { clock, network, said } = linkTo(['zk3']);
    expect(network.reached).toEqual(['unknown']);
    network.names.set('zk3', '10.0.0.3');
    network.listening.add('10.0.0.3');
    clock.advance(100);
    network.welcome(IDENTITY);
    network.hangUp();
    network.names.set('zk3', '10.0.0.33');
    network.listening.clear();
    network.listening.add('10.0.0.33');
    clock.advance(100);
    network.welcome(IDENTITY);
    expect(network.reached.slice(1)).toEqual(['10.0.0.3', '10.0.0.33']);
    expect(said).toEqual(['open', 'closed', 'open']);
  });

  it('skips the backoff once the peer is known to be up', () => {
    const { clock, network, link, said } = linkTo(['zk3']);
    clock.advance(5_000);
    const before = network.reached.length;
    network.names.set('zk3', '10.0.0.3');
    network.listening.add('10.0.0.3');
    link.hurry(new Uint8Array(16));
    clock.settle();
    network.welcome(IDENTITY);
    expect(network.reached.slice(before)).toEqual(['10.0.0.3']);
    link.hurry(new Uint8Array(16));
    clock.settle();
    expect(said).toEqual(['open']);
    expect(network.reached.length).toBe(before + 1);
  });

  it.each([
    ['keeps a slow handshake when the same process calls', 7, 0],
    ['begins a slow handshake again when another process calls', 8, 1],
  ])('%s', (_, caller, attempts) => {
    const { clock, network, link } = linkTo(['zk3']);
    network.names.set('zk3', '10.0.0.3');
    network.listening.add('10.0.0.3');
    clock.advance(100);
    network.welcome(IDENTITY, new Uint8Array(16).fill(7));
    network.slow.add('10.0.0.3');
    network.hangUp();
    // Two handshakes time out after 2 s each, and the third has run for 3 of its 4 s.
    clock.advance(7_200);
    const before = network.reached.length;
    link.hurry(new Uint8Array(16).fill(caller));
    clock.settle();
    expect(network.reached.length - before).toBe(attempts);
  });

  it('tries the addresses of a server in turn, with increasing backoff', () => {
    const { clock, network } = linkTo(['a', 'b']);
    network.names.set('a', '10.0.0.1');
    network.names.set('b', '10.0.0.2');
    clock.advance(5_000);
    expect(network.reached.slice(1, 5)).toEqual(['10.0.0.2', '10.0.0.1', '10.0.0.2', '10.0.0.1']);
    const before = network.reached.length;
    clock.advance(5_000);
    expect(network.reached.length - before).toBeLessThanOrEqual(11);
  });

  it('starts with a hello that names the sender, the receiver and the server line', () => {
    const { clock, network } = linkTo(['zk3']);
    network.names.set('zk3', '10.0.0.3');
    network.listening.add('10.0.0.3');
    clock.advance(100);
    const [first = new Uint8Array(9)] = network.sent;
    const reader = new Reader(first.subarray(8));
    expect(reader.u8()).toBe(FrameType.hello);
    const { serverId, toServerId, purpose, line } = decodeHello(reader);
    expect([serverId, toServerId, purpose, line]).toEqual([
      1,
      3,
      Purpose.messages,
      'zk1:2888:3888',
    ]);
  });

  it('refuses a different replica with the same server id', () => {
    const { clock, network, link, said } = linkTo(['zk3']);
    network.names.set('zk3', '10.0.0.3');
    network.listening.add('10.0.0.3');
    clock.advance(100);
    network.welcome(new Uint8Array(16).fill(9));
    expect([said, link.frames]).toEqual([[], null]);
    expect(link.refusal).toContain('identity does not match');
  });

  it('logs each reason once, even if each address gives a different one', () => {
    const { clock, network, warned } = linkTo(['a', 'b']);
    for (const [name, address] of Object.entries({ a: '10.0.0.1', b: '10.0.0.2' })) {
      network.names.set(name, address);
      network.listening.add(address);
    }
    for (let i = 0; i < 10; i++) {
      clock.advance(i === 0 ? 100 : 600);
      const reason = network.reached.at(-1) ?? '';
      const writer = new Writer(32);
      writer.ustring(reason);
      network.say(FrameType.refused, writer.written());
      network.hangUp();
    }
    expect(warned.sort()).toEqual(['10.0.0.1', '10.0.0.2']);
  });

  it('no longer matches when the address or the identity has changed', () => {
    const { link } = linkTo(['zk3']);
    const same = [{ host: 'zk3', port: 2888 }];
    expect(link.leadsTo(same, IDENTITY)).toBe(true);
    expect(link.leadsTo(same, new Uint8Array(16).fill(9))).toBe(false);
    // No identity is required any more, but this link would still require the old one.
    expect(link.leadsTo(same, null)).toBe(false);
    expect(link.leadsTo([{ host: 'zk3', port: 2889 }], IDENTITY)).toBe(false);
    expect(link.leadsTo([...same, { host: 'zk4', port: 2888 }], IDENTITY)).toBe(false);
  });
});
