import { describe, expect, it } from 'vitest';
import { GOSSIP_CHUNK_BYTES, GOSSIP_EXCHANGE_REPLIES_MAX } from '../../common/base/limits.ts';
import { frameBytes } from './codec.ts';
import { GOSSIP_TUNING } from './options.ts';
import { aliveFact, SingleNodeHarness, statusFact } from './single-node.test-helper.ts';
import { idOf, metaOf } from './world.test-helper.ts';

/** No probes are sent meanwhile. */
const QUIET = { probeTicks: 1_000_000 };
const SEED = 'seed:2881';

describe('a joiner', () => {
  it('retries until a seed replies, even if it has heard of other members', () => {
    const lone = new SingleNodeHarness(QUIET).acts((gossip) => gossip.join([SEED]));
    expect(lone.said('exchange')).toMatchObject([{ to: null, address: SEED, stream: true }]);
    lone.hears({ type: 'rumours', facts: [aliveFact(2)] }).ticks(3 * GOSSIP_TUNING.joinTicks);
    expect(lone.said('exchange').length).toBe(3);
    const seed = { ...aliveFact(3), meta: { ...metaOf(3, 'voter'), address: SEED } };
    lone.hears({ type: 'exchange', wantsReply: false, facts: [seed] });
    lone.ticks(2 * GOSSIP_TUNING.joinTicks);
    expect(lone.said('exchange').length).toBeLessThan(2);
    expect(lone.ticks(5 * GOSSIP_TUNING.joinTicks).said('exchange')).toEqual([]);
  });

  it('asks a seed that the first reply did not list five more times, at growing intervals', () => {
    const lone = new SingleNodeHarness({ ...QUIET, exchangeTicks: 640 });
    lone
      .acts((gossip) => gossip.join([SEED]))
      .knows(1)
      .said();
    const asksInNextSecond = () =>
      lone
        .ticks(20)
        .said('exchange')
        .some(({ address }) => address === SEED);
    const seconds = Array.from({ length: 31 }, (_, i) => i + 1);
    expect(seconds.filter(asksInNextSecond)).toEqual([1, 3, 7, 15, 31]);
  });

  it('does not ask itself', () => {
    const lone = new SingleNodeHarness(QUIET).acts((gossip) =>
      gossip.join([metaOf(0, 'observer').address]),
    );
    expect(lone.ticks(100).said('exchange')).toEqual([]);
  });
});

describe('an exchange', () => {
  it('is answered with all known members, the responder last', () => {
    const lone = new SingleNodeHarness(QUIET).knows(2, 3).hears({
      type: 'rumours',
      facts: [statusFact(2, 'suspect'), statusFact(3, 'left')],
    });
    lone.hears({ type: 'exchange', wantsReply: true, facts: [aliveFact(1)] }, 1, null);
    const [reply] = lone.said('exchange');
    expect(reply).toMatchObject({ to: idOf(1), stream: true, message: { wantsReply: false } });
    const told = reply?.message.facts.map(({ id, status }) => `${status} ${Number(`0x${id}`) - 1}`);
    expect(told).toEqual(['suspect 2', 'alive 1', 'left 3', 'alive 0']);
  });

  it('from a member considered dead is answered at its stated address, with its tombstone', () => {
    const lone = new SingleNodeHarness(QUIET).knows(1, 2).hears(
      {
        type: 'rumours',
        facts: [statusFact(1, 'dead')],
      },
      2,
    );
    lone.hears({ type: 'exchange', wantsReply: true, facts: [aliveFact(1)] }, 1, null);
    const [reply] = lone.said('exchange');
    expect(reply?.address).toBe(metaOf(1, 'observer').address);
    expect(reply?.message.facts).toContainEqual(
      expect.objectContaining({ id: idOf(1), status: 'dead' }),
    );
  });

  it('comes in chunks, of which only the last asks for a reply', () => {
    const lone = new SingleNodeHarness(QUIET).knows(
      ...Array.from({ length: 4500 }, (_, i) => i + 1),
    );
    lone.acts((gossip) => gossip.join([SEED]));
    const chunks = lone.said('exchange').map(({ message }) => message);
    expect(chunks.map(({ wantsReply }) => wantsReply)).toEqual([false, true]);
    for (const chunk of chunks) expect(frameBytes(chunk)).toBeLessThan(GOSSIP_CHUNK_BYTES + 1000);
  });

  it('is answered at a limited rate, so that it does not delay the log', () => {
    const lone = new SingleNodeHarness(QUIET).knows(1);
    for (let i = 0; i < GOSSIP_EXCHANGE_REPLIES_MAX + 3; i++) {
      lone.hears({ type: 'exchange', wantsReply: true, facts: [] }, 1, null);
    }
    expect(lone.said('exchange').length).toBe(GOSSIP_EXCHANGE_REPLIES_MAX);
    expect(lone.gossip.counters.refusedExchanges).toBe(3);
  });

  it('is also started with dead members, in case a partition has healed', () => {
    const lone = new SingleNodeHarness({ ...QUIET, exchangeTicks: 10 }).knows(1, 2);
    lone.hears({ type: 'rumours', facts: [statusFact(2, 'dead')] }).said();
    const asked = lone
      .ticks(300)
      .said('exchange')
      .map(({ to }) => to);
    expect(new Set(asked)).toEqual(new Set([idOf(1), idOf(2)]));
  });
});

describe('the addresses of the configuration', () => {
  const askedOf = (lone: SingleNodeHarness) =>
    new Set(
      lone
        .ticks(300)
        .said('exchange')
        .map(({ address }) => address),
    );
  const voter = metaOf(2, 'voter').address;

  /** Members that left are not contacted, and no rumour announces that they have restarted. */
  it('are tried even after their member has left, because it may have restarted', () => {
    const lone = new SingleNodeHarness({ ...QUIET, exchangeTicks: 10 }).knows(1, 2);
    lone.hears({ type: 'rumours', facts: [statusFact(2, 'left')] });
    expect(askedOf(lone)).toEqual(new Set([metaOf(1, 'observer').address]));
    lone.acts((gossip) => gossip.keepAsking([voter]));
    expect(askedOf(lone)).toContain(voter);
    lone.acts((gossip) => gossip.keepAsking([]));
    lone.ticks(20).said();
    expect(askedOf(lone)).not.toContain(voter);
  });

  it('are not asked before a seed has answered', () => {
    const lone = new SingleNodeHarness({ ...QUIET, exchangeTicks: 10 });
    lone.acts((gossip) => {
      gossip.keepAsking([voter]);
      gossip.join([SEED]);
    });
    expect(askedOf(lone)).toEqual(new Set([SEED]));
  });

  it('are tried immediately if they change before a seed has answered', () => {
    const lone = new SingleNodeHarness({ ...QUIET, exchangeTicks: 10 });
    lone.acts((gossip) => gossip.join([SEED]));
    lone.acts((gossip) => gossip.keepAsking([voter]));
    expect(askedOf(lone)).toEqual(new Set([SEED, voter]));
  });
});

describe("a member's metadata", () => {
  it('is gossiped immediately, except for load and progress', () => {
    const lone = new SingleNodeHarness({ ...QUIET, exchangeTicks: 1e9 }).knows(1, 2).ticks(100);
    lone.said();
    const told = () =>
      lone.said('rumours').flatMap(({ message }) => message.facts.map(({ meta }) => meta));
    lone.acts((gossip) => gossip.setMeta({ ...gossip.meta, leader: 2 })).ticks(4);
    expect(told()).toContainEqual(expect.objectContaining({ leader: 2 }));
    lone.ticks(50);
    lone.said();
    lone
      .acts((gossip) => gossip.setMeta({ ...gossip.meta, load: 9 }))
      .ticks(GOSSIP_TUNING.metaTicks - 60);
    expect(told()).toEqual([]);
    lone.ticks(20);
    expect(told()).toContainEqual(expect.objectContaining({ load: 9 }));
  });

  it('must be decodable by other members', () => {
    const lone = new SingleNodeHarness();
    const { meta } = lone.gossip;
    expect(() => lone.gossip.setMeta({ ...meta, version: 'v'.repeat(600) })).toThrow();
    expect(() => lone.gossip.setMeta({ ...meta, version: 'ü' })).toThrow();
    expect(() => lone.gossip.setMeta({ ...meta, address: '' })).toThrow();
  });
});
