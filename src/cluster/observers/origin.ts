import { SERVER_ID_MAX } from '../../protocol/ensemble-text.ts';

/** Who joins bears a number above those that configurations give. */
const ORIGIN_MIN = SERVER_ID_MAX + 2;
const ORIGINS = 2 ** 31 - ORIGIN_MIN;

/** The number of an observer that joined, from its identity in hexadecimal. */
export function originOf(identity: string): number {
  return ORIGIN_MIN + (Number.parseInt(identity.slice(0, 8), 16) % ORIGINS);
}
