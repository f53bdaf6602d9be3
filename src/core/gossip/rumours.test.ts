import { describe, expect, it } from 'vitest';
import { factBytes } from './codec-facts.ts';
import type { Fact } from './member.ts';
import { RumourQueue } from './rumours.ts';
import { statusFact } from './single-node.test-helper.ts';
import { Suspicion, suspicionTicks } from './suspicion.ts';
import { idOf } from './world.test-helper.ts';

const ROOM = 10_000;

describe('rumours', () => {
  it('are sent up to the limit, then dropped', () => {
    const rumours = new RumourQueue();
    rumours.put(statusFact(1, 'dead'));
    for (let i = 0; i < 3; i++) expect(rumours.take(ROOM, 3, null).length).toBe(1);
    expect(rumours.take(ROOM, 3, null)).toEqual([]);
    expect(rumours.size).toBe(0);
  });

  it('replace older ones about the same member, and restart the count', () => {
    const rumours = new RumourQueue();
    rumours.put(statusFact(1, 'suspect'));
    rumours.take(ROOM, 2, null);
    rumours.put(statusFact(1, 'dead'));
    expect(rumours.size).toBe(1);
    expect(rumours.take(ROOM, 2, null)).toMatchObject([{ status: 'dead' }]);
    expect(rumours.take(ROOM, 2, null)).toMatchObject([{ status: 'dead' }]);
  });

  it('that were sent least go first, within the available space', () => {
    const rumours = new RumourQueue();
    const room = 2 * factBytes(statusFact(1, 'dead'));
    rumours.put(statusFact(1, 'dead'));
    rumours.take(ROOM, 9, null);
    for (const index of [2, 3, 4]) rumours.put(statusFact(index, 'dead'));
    const told = [rumours.take(room, 9, null), rumours.take(room + 20, 9, null)];
    expect(told.map((facts) => facts.map(({ id }) => id))).toEqual([
      [idOf(2), idOf(3)],
      [idOf(4), idOf(1)],
    ]);
  });

  it('are searched only briefly when thousands wait and a packet is nearly full', () => {
    const rumours = new RumourQueue();
    let looks = 0;
    for (let index = 0; index < 2000; index++) {
      const { incarnation, ...fact } = statusFact(index, 'suspect');
      const watched = Object.defineProperty(fact, 'incarnation', {
        get: () => {
          looks += 1;
          return incarnation;
        },
      });
      rumours.put(watched as Fact);
    }
    const room = 10 * factBytes(statusFact(1, 'suspect')) + 30;
    expect(rumours.take(room, 3, null).length).toBe(10);
    expect(looks).toBeLessThan(30);
  });

  it('are not sent to the member that they describe', () => {
    const rumours = new RumourQueue();
    rumours.put(statusFact(1, 'dead'));
    expect(rumours.take(ROOM, 2, idOf(1))).toEqual([]);
    expect(rumours.take(ROOM, 2, idOf(2)).length).toBe(1);
  });
});

/** Lifeguard, section IV-B, equation 1. */
describe('the suspicion timeout', () => {
  it('goes from the longest to the shortest with the logarithm of the confirmations', () => {
    const times = [0, 1, 2, 3].map((confirmations) => suspicionTicks(80, 480, confirmations, 3));
    expect(times).toEqual([480, 280, 163, 80]);
  });

  it('is the minimum if no member could confirm', () => {
    expect(suspicionTicks(80, 480, 0, 0)).toBe(80);
  });

  it('runs from the first accusation, and counts each accuser once', () => {
    const suspicion = new Suspicion(idOf(1), 1000, 80, 480, 3);
    expect(suspicion.deadline).toBe(1480);
    expect([suspicion.confirm(idOf(1)), suspicion.confirm(idOf(2))]).toEqual([false, true]);
    expect(suspicion.deadline).toBe(1280);
    suspicion.restart(1100);
    expect(suspicion.deadline).toBe(1380);
  });
});
