import { describe, expect, it } from 'vitest';
import { GOSSIP_EXCHANGE_REPLIES_MAX } from '../../common/base/limits.ts';
import { GOSSIP_TUNING } from './options.ts';
import { aliveFact, SingleNodeHarness, statusFact } from './single-node.test-helper.ts';
import { idOf } from './world.test-helper.ts';

/** Steps of 4, 20 and 100 ticks from an odd tick never land on a multiple of a period. */
describe.each([3, 19, 99])('a member that stalls for %i ticks before every tick', (missed) => {
  function starve(lone: SingleNodeHarness, rounds: number): SingleNodeHarness {
    for (let i = 0; i < rounds; i++) lone.acts((gossip) => gossip.stalled(missed)).ticks(1);
    return lone;
  }

  it('spreads rumours', () => {
    const lone = new SingleNodeHarness().knows(1, 2, 3, 4).ticks(1);
    lone.hears({ type: 'rumours', facts: [statusFact(2, 'left')] }).said();
    const told = starve(lone, 2)
      .said('rumours')
      .flatMap(({ message }) => message.facts);
    expect(told).toContainEqual(expect.objectContaining({ id: idOf(2), status: 'left' }));
  });

  it('keeps answering exchanges', () => {
    const lone = new SingleNodeHarness().knows(1).ticks(1);
    for (let i = 0; i < 2 * GOSSIP_EXCHANGE_REPLIES_MAX; i++) {
      lone.hears({ type: 'exchange', wantsReply: true, facts: [aliveFact(1)] }, 1, null);
      starve(lone, 1);
    }
    expect(lone.gossip.counters.refusedExchanges).toBe(0);
  });

  it('forgets old tombstones', () => {
    const lone = new SingleNodeHarness({ tombstoneTicks: 200 }).knows(1, 2).ticks(1);
    lone.hears({ type: 'rumours', facts: [statusFact(2, 'left')] });
    expect(starve(lone, 100).statusOf(2)).toBe('unknown');
  });

  it('takes the answer to its link request', () => {
    const lone = new SingleNodeHarness().knows(1).ticks(1);
    expect(lone.said('link')).toHaveLength(1);
    starve(lone, 3).hears({ type: 'linked', isAccepted: true });
    expect(lone.gossip.neighbours).toEqual([idOf(1)]);
  });

  it('requests a missing entry, and does not count the stalls as waiting time', () => {
    const lone = new SingleNodeHarness({ degree: 0 }).knows(1);
    lone.hears({ type: 'link', isUrgent: false, wantsFeed: false, slot: 0 });
    lone.hears({ type: 'have', first: 1, last: 1, round: 1, isNeighbour: true, isFeed: false });
    expect(starve(lone, GOSSIP_TUNING.graftTicks - 1).said('want')).toEqual([]);
    expect(starve(lone, 1).said('want')).toMatchObject([{ message: { slot: 1 } }]);
  });
});
