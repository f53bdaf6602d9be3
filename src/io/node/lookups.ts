import { ADDRCONFIG, type LookupAddress, lookup as lookUp } from 'node:dns';
import type { LookupFunction } from 'node:net';

type Done = (error: NodeJS.ErrnoException | null, addresses: readonly LookupAddress[]) => void;
type Ask = (name: string, options: { all: true; hints: number }, done: Done) => void;

/** As `node:net` asks: for no address of a family that this machine does not have. */
const HINTS = process.platform === 'win32' ? 0 : ADDRCONFIG;

/**
 * Look-ups of names for whoever dials again and again. One that has begun can't be called off, and
 * Node.js runs two at a time: a name whose server keeps silent for ten seconds, dialled anew every
 * few, would soon have hundreds waiting, and each other name behind them. So whoever asks for a
 * name that is being asked for gets that answer.
 */
export function sharedLookup(ask: Ask = lookUp): LookupFunction {
  const asked = new Map<string, Done[]>();
  return (name, { all, family }, done) => {
    const take: Done = (error, addresses) => {
      const fitting = error === null ? addresses.filter(isOf(family)) : [];
      const [first] = fitting;
      if (first === undefined) done(error ?? noAddress(name), all === true ? [] : '');
      else if (all === true) done(null, fitting);
      else done(null, first.address, first.family);
    };
    const waiting = asked.get(name);
    if (waiting !== undefined) {
      waiting.push(take);
      return;
    }
    const takers = [take];
    asked.set(name, takers);
    ask(name, { all: true, hints: HINTS }, (...answer) => {
      asked.delete(name);
      for (const each of takers) each(...answer);
    });
  };
}

/**
 * For all that this process dials or sends to: servers, their gossip, and clients. If each asked by
 * itself, two of them would be enough for one name to hold up all others.
 */
export const lookup: LookupFunction = sharedLookup();

/** As `lookup`, with the addresses in the order that `order` gives them. */
export function orderedLookup(
  order: (addresses: readonly LookupAddress[]) => LookupAddress[],
): LookupFunction {
  return (name, options, done) => {
    lookup(name, { ...options, all: true }, (error, addresses) => {
      const ordered = error === null ? order(addresses as LookupAddress[]) : [];
      if (options.all === true) done(error, ordered);
      else done(error, ordered[0]?.address ?? '', ordered[0]?.family);
    });
  };
}

function isOf(family: unknown): (address: LookupAddress) => boolean {
  return (address) => (family !== 4 && family !== 6) || address.family === family;
}

function noAddress(name: string): Error {
  return Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' });
}
