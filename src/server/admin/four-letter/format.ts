import { traitsOf } from '../../../common/protocol/traits.ts';

/** The inverse of `longText`. */
export function parseSessionId(text: string): { high: number; low: number } {
  const id = BigInt(text);
  return { high: Number(id >> 32n) | 0, low: Number(BigInt.asIntN(32, id)) };
}

export function zxidHex(zxid: number): string {
  return zxid < 0 ? '0xffffffffffffffff' : `0x${zxid.toString(16)}`;
}

/** A double as Java prints it: `0.0`, `2.1403`; rounded to four places. */
export function decimal(value: number): string {
  const rounded = Math.round(value * 10_000) / 10_000;
  return Number.isInteger(rounded) ? `${rounded}.0` : `${rounded}`;
}

/** `/127.0.0.1:57892`, as Java prints a socket's address. */
export function javaAddressText(address: string, port: number): string {
  return address.includes(':') ? `/[${address}]:${port}` : `/${address}:${port}`;
}

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/** `Mon Nov 23 03:37:01 UTC 2026`. */
export function dateText(wallMs: number): string {
  const date = new Date(wallMs);
  const day = DAYS[date.getUTCDay()];
  const month = MONTHS[date.getUTCMonth()];
  const dayOfMonth = date.toISOString().slice(8, 10);
  const time = date.toISOString().slice(11, 19);
  return `${day} ${month} ${dayOfMonth} ${time} UTC ${date.getUTCFullYear()}`;
}

/** What `cons` calls the last operation of a connection. */
export function operationTag(opcode: number): string {
  return traitsOf(opcode)?.tag ?? 'NA';
}
