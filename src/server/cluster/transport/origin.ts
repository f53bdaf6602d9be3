import type { Hello } from './hello.ts';

/**
 * Origins overlap the larger server ids. A voter rejects an observer whose origin is a voter's id;
 * the chance of that is one in two billion per voter.
 */
const ORIGIN_MIN = 256;
const ORIGINS = 2 ** 31 - ORIGIN_MIN;

/** A dynamic observer's number, derived from its identity in hexadecimal. */
export function originOf(identity: string): number {
  return ORIGIN_MIN + (Number.parseInt(identity.slice(0, 8), 16) % ORIGINS);
}

/** A configured server always sends its server line. */
export function isDynamicObserver({ serverId, line }: Hello): boolean {
  return line === '' && serverId >= ORIGIN_MIN;
}
