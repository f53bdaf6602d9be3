import { describe, expect, it } from 'vitest';
import { GOSSIP_TUNING } from './options.ts';
import { SingleNodeHarness, statusFact } from './single-node.test-helper.ts';
import { idOf, metaOf } from './world.test-helper.ts';

const { probeTicks, probeTimeoutTicks } = GOSSIP_TUNING;

/** Ticks until it pings, and returns the ping. */
function ping(lone: SingleNodeHarness) {
  for (let i = 0; i < 10 * probeTicks; i++) {
    const [sent] = lone.said('ping');
    if (sent !== undefined) return sent;
    lone.ticks(1);
  }
  throw new Error('it never pings');
}

/** SWIM 3.1 and 4.3. */
describe('a probe', () => {
  it('visits every member once before any is probed again', () => {
    const lone = new SingleNodeHarness().knows(1, 2, 3, 4, 5);
    for (let round = 0; round < 3; round++) {
      const asked = [1, 2, 3, 4, 5].map(() => {
        const { to, message } = ping(lone);
        lone.hears({ type: 'ack', number: message.number, facts: [] }, Number(`0x${to}`) - 1);
        return to;
      });
      expect(new Set(asked).size).toBe(5);
    }
  });

  it('that is answered raises no suspicion', () => {
    const lone = new SingleNodeHarness().knows(1);
    const { message } = ping(lone);
    lone.hears({ type: 'ack', number: message.number, facts: [] }).ticks(probeTicks - 1);
    expect(lone.statusOf(1)).toBe('alive 1');
  });

  it('without an answer tries indirect probes and a stream before it suspects', () => {
    const lone = new SingleNodeHarness().knows(1, 2, 3, 4, 5);
    const { to, message } = ping(lone);
    lone.ticks(probeTimeoutTicks);
    const sent = lone.said();
    const requests = sent.filter((each) => each.message.type === 'pingRequest');
    expect(requests.length).toBe(GOSSIP_TUNING.indirectProbes);
    expect(requests.every((each) => each.to !== to)).toBe(true);
    expect(sent.filter((each) => each.message.type === 'ping')).toMatchObject([
      { to, stream: true },
    ]);
    expect(lone.statusOf(Number(`0x${to}`) - 1)).toBe('alive 1');
    const helper = Number(`0x${requests[0]?.to}`) - 1;
    lone.hears({ type: 'nack', number: message.number, facts: [] }, helper);
    lone.ticks(probeTicks - probeTimeoutTicks);
    expect(lone.statusOf(Number(`0x${to}`) - 1)).toBe('suspect 1');
    expect(message.target).toBe(to);
  });

  it('raises no suspicion during total silence, until a whole round has failed', () => {
    const others = [1, 2, 3, 4, 5];
    const lone = new SingleNodeHarness({ healthMax: 0 }).knows(...others);
    const suspects = () => others.filter((index) => lone.statusOf(index) !== 'alive 1').length;
    lone.ticks((others.length - 1) * probeTicks);
    expect(suspects()).toBe(0);
    lone.ticks((others.length + 3) * probeTicks);
    expect(suspects()).toBe(others.length);
  });

  it('can be answered through a helper', () => {
    const lone = new SingleNodeHarness().knows(1, 2, 3);
    const { to, message } = ping(lone);
    lone.ticks(probeTimeoutTicks);
    const [request] = lone.said('pingRequest');
    const helper = Number(`0x${request?.to}`) - 1;
    lone.hears({ type: 'ack', number: message.number, facts: [] }, helper).ticks(probeTicks);
    expect(lone.statusOf(Number(`0x${to}`) - 1)).toBe('alive 1');
  });

  it('is discarded after a stall of the prober', () => {
    const lone = new SingleNodeHarness().knows(1);
    ping(lone);
    lone.acts((gossip) => gossip.stalled(probeTicks)).ticks(probeTicks);
    expect(lone.statusOf(1)).toBe('alive 1');
  });
});

describe('a ping', () => {
  it('is answered where it came from', () => {
    const lone = new SingleNodeHarness();
    lone.hears({ type: 'ping', number: 7, target: idOf(0), facts: [] }, 1, 'elsewhere:1');
    expect(lone.said('ack')).toMatchObject([
      { to: idOf(1), address: 'elsewhere:1', message: { number: 7 } },
    ]);
  });

  it('that came over a stream is answered over one', () => {
    const lone = new SingleNodeHarness().knows(1);
    lone.hears({ type: 'ping', number: 7, target: idOf(0), facts: [] }, 1, null);
    expect(lone.said('ack')).toMatchObject([
      { address: metaOf(1, 'observer').address, stream: true },
    ]);
  });

  it('for another member at the same address is not answered', () => {
    const lone = new SingleNodeHarness().hears({
      type: 'ping',
      number: 7,
      target: idOf(5),
      facts: [],
    });
    expect(lone.said('ack')).toEqual([]);
  });

  it('request is relayed, and so is its answer', () => {
    const lone = new SingleNodeHarness().knows(1, 2);
    const { address } = metaOf(2, 'observer');
    lone.hears({ type: 'pingRequest', number: 9, target: idOf(2), address, facts: [] });
    const [passed] = lone.said('ping');
    expect(passed).toMatchObject({ to: idOf(2), address });
    lone.hears({ type: 'ack', number: passed?.message.number ?? 0, facts: [] }, 2);
    expect(lone.said('ack')).toMatchObject([{ to: idOf(1), message: { number: 9 } }]);
  });

  it('request for a silent target gets a nack before the requester times out', () => {
    const lone = new SingleNodeHarness({ probeTicks: 1000 }).knows(1, 2);
    const { address } = metaOf(2, 'observer');
    lone.hears({ type: 'pingRequest', number: 9, target: idOf(2), address, facts: [] });
    lone.ticks(probeTimeoutTicks - 1);
    expect(lone.said('nack')).toMatchObject([{ to: idOf(1), message: { number: 9 } }]);
  });
});

describe('when packets are blocked', () => {
  /** A probe whose answer comes over a stream, if `address` is null, or by a packet. */
  function answered(lone: SingleNodeHarness, address: string | null): void {
    const { to, message } = ping(lone);
    lone.ticks(probeTimeoutTicks);
    lone.hears({ type: 'ack', number: message.number, facts: [] }, indexOf(to), address).said();
  }

  const indexOf = (id: string | null) => Number(`0x${id}`) - 1;
  const streams = (lone: SingleNodeHarness) => {
    lone.hears({ type: 'link', isUrgent: false, wantsFeed: false, slot: 0 });
    return lone.said('linked').map(({ stream }) => stream);
  };

  it('other messages use streams too, until a probe is answered by packet', () => {
    const lone = new SingleNodeHarness().knows(1, 2, 3);
    for (const expected of [false, false, true]) {
      answered(lone, null);
      expect(streams(lone)).toEqual([expected]);
    }
    answered(lone, 'somewhere:1');
    expect(streams(lone)).toEqual([false]);
  });
});

/** Lifeguard, section IV-A: LHA-Probe. */
describe('health', () => {
  function failedProbe(lone: SingleNodeHarness, nacks: number): void {
    const { message } = ping(lone);
    lone.ticks(probeTimeoutTicks * (lone.gossip.healthScore + 1));
    const requests = lone.said('pingRequest');
    for (const { to } of requests.slice(0, nacks)) {
      lone.hears({ type: 'nack', number: message.number, facts: [] }, Number(`0x${to}`) - 1);
    }
    lone.ticks(probeTicks * (lone.gossip.healthScore + 1) - probeTimeoutTicks);
  }

  it('stays good while the helpers send nacks', () => {
    const lone = new SingleNodeHarness().knows(1, 2, 3, 4, 5);
    failedProbe(lone, 3);
    expect(lone.gossip.healthScore).toBe(0);
  });

  it('worsens with each silent helper, and improves with each ack', () => {
    const lone = new SingleNodeHarness().knows(1, 2, 3, 4, 5);
    failedProbe(lone, 1);
    expect(lone.gossip.healthScore).toBe(2);
    const { to, message } = ping(lone);
    lone.hears({ type: 'ack', number: message.number, facts: [] }, Number(`0x${to}`) - 1);
    expect(lone.gossip.healthScore).toBe(1);
  });

  it('that is bad delays indirect probes', () => {
    const lone = new SingleNodeHarness().knows(1, 2, 3, 4, 5);
    failedProbe(lone, 1);
    ping(lone);
    lone.ticks(3 * probeTimeoutTicks - 1);
    expect(lone.said('pingRequest')).toEqual([]);
    expect(lone.ticks(1).said('pingRequest').length).toBe(3);
  });
});

/** Lifeguard, section IV-C: the buddy system. */
describe('an accused member', () => {
  it('gets the accusation with any message, however often it has been gossiped', () => {
    const lone = new SingleNodeHarness({ probeTicks: 1_000_000 }).knows(1, 2, 3);
    lone.hears({ type: 'rumours', facts: [statusFact(2, 'suspect')] }).ticks(200);
    lone.said();
    lone.hears({ type: 'ping', number: 1, target: idOf(0), facts: [] }, 2);
    expect(lone.said('ack')[0]?.message.facts).toMatchObject([{ id: idOf(2), status: 'suspect' }]);
  });

  it('is notified that it is considered dead', () => {
    const lone = new SingleNodeHarness({ probeTicks: 1_000_000 }).knows(1, 2, 3);
    lone.hears({ type: 'rumours', facts: [statusFact(2, 'dead')] }).ticks(200);
    lone.said();
    lone.hears({ type: 'ping', number: 1, target: idOf(0), facts: [] }, 2);
    expect(lone.said('ack')[0]?.message.facts).toMatchObject([{ id: idOf(2), status: 'dead' }]);
  });
});
