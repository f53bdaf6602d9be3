import { expect, it } from 'vitest';
import { ensembleOf } from '../../../../test/kit/ensemble.test-helper.ts';
import { until } from '../../../../test/kit/waiting.test-helper.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import type { Peer } from '../../../common/io/network.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeClock } from '../../../common/io/node/clock.ts';
import { NodeNetwork } from '../../../common/io/node/network.ts';
import { decodeProbeReply } from '../../cluster/admission/probe.ts';
import { parseAddress } from '../../cluster/transport/address.ts';
import { FrameType } from '../../cluster/transport/frames.ts';
import { type Hello, Purpose } from '../../cluster/transport/hello.ts';
import { NOT_A_MEMBER } from '../../cluster/transport/listener.ts';
import { originOf } from '../../cluster/transport/origin.ts';
import { PeerRpcClient } from '../../cluster/transport/peer-rpc-client.ts';
import { peerTime } from '../../cluster/transport/peer-timeouts.test-helper.ts';
import { EventLoopTurn } from '../../replica/turn.ts';

const OTHER_ID = new Uint8Array(16).fill(7);

function newAsker(): PeerRpcClient {
  const clock = new NodeClock();
  const io = {
    network: new NodeNetwork(),
    checksums: new NodeChecksums(),
    turn: new EventLoopTurn(clock),
  };
  return new PeerRpcClient(
    { ...io, logger: silentLogger, ...peerTime(() => clock.monotonicMs()) },
    clock,
  );
}

it("accepts operators' requests from a member, and not from its copy or an observer", async () => {
  const ensemble = await ensembleOf();
  const observer = await ensemble.join();
  await observer.server.serving();
  const [leader, [follower = 0]] = [await ensemble.leader(), await ensemble.followers()];
  const addressOf = (id: number): Peer => parseAddress(ensemble.joinAddress(id)) as Peer;
  let own: Record<string, string> = {};
  await until(async () => {
    const [names = [], ...rows] = (await observer.word('mbrs'))
      .split('\n')
      .map((line) => line.split('\t'));
    const row = rows.find((cells) => cells.includes('here')) ?? [];
    own = Object.fromEntries(row.map((cell, i) => [names[i], cell]));
    return row.length > 0;
  });
  const origin = originOf(own.id as string);
  const rpcClient = newAsker();
  const base = { clusterId: null, serverId: 99, identity: OTHER_ID, line: '' };
  const probe = await rpcClient.ask(addressOf(follower), {
    hello: { ...base, purpose: Purpose.probe, toServerId: follower },
    replyType: FrameType.probeReply,
    decode: decodeProbeReply,
  });
  if (probe.kind !== 'reply') throw new Error('the follower did not answer');
  const { clusterId, identity, process } = probe.reply;
  const member = { ...base, clusterId, serverId: follower, identity, process };
  const others = [
    { ...member, process: OTHER_ID },
    { ...member, serverId: origin + 1, identity: OTHER_ID, process: OTHER_ID },
    { ...member, serverId: 9, identity: OTHER_ID, process: OTHER_ID },
  ];
  const ask = (address: Peer, hello: Hello) =>
    rpcClient.ask(address, {
      hello,
      onWelcome: (frames) => {
        frames.begin(FrameType.aboutClients).ustring('{"about":"sessions","match":""}');
        frames.end();
      },
      replyType: FrameType.clientsReport,
      decode: () => null,
    });
  const refused = { kind: 'refused', reason: NOT_A_MEMBER };

  const targets = [
    [leader, addressOf(leader)],
    [origin, parseAddress(own.peers as string) as Peer],
  ] as const;
  for (const [toServerId, address] of targets) {
    const to = { purpose: Purpose.clients, toServerId };
    await until(async () => (await ask(address, { ...member, ...to })).kind === 'reply');
    for (const caller of [...others, { ...member, process: undefined }])
      expect(await ask(address, { ...caller, ...to })).toEqual(refused);
  }
  for (const caller of others) {
    const hello = { ...caller, purpose: Purpose.transfer, toServerId: leader };
    expect(await ask(addressOf(leader), hello)).toEqual(refused);
  }
  // The console's lookup is open to dynamic observers, so it must not carry these questions.
  const lookup = { ...member, purpose: Purpose.sessions, toServerId: leader };
  expect(await ask(addressOf(leader), lookup)).toEqual({ kind: 'silent' });
});
