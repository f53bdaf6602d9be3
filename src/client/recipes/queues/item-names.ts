/**
 * The names of the children of a queue's `items`. An item's *id* is `KEY-NUMBER`, and a claim's
 * *tag* is unique. The README of the recipes has the layout and its reasons.
 */

const KEY_DIGITS = 16;
const ID = String.raw`\d{16}--?\d{10}`;
/** `item-KEY-NUMBER`. The group is the sequence number. */
export const ITEM: RegExp = /^item-\d{16}-(-?\d{10})$/;
/** Also matches the claims of version 0.11.0, which have no consumer's number. */
const CLAIM = new RegExp(String.raw`^taken-(${ID})-(?:(-?\d{10})_)?`);
const TRIED = new RegExp(String.raw`^tried-(${ID})(?:-(-?\d{10}_\w+)-(\d+)(?:-(${ID}))?)?$`);

/** What an item's latest claim has recorded. It outlives the claim. */
export interface Tally {
  readonly tag: string;
  /** The deliveries that count, including that of the latest claim. */
  readonly attempts: number;
  /** The id that the item is ordered by since it has failed. */
  readonly behind: string | null;
}

export type Child =
  | { readonly is: 'item' | 'mark'; readonly id: string }
  | { readonly is: 'claim'; readonly id: string; readonly consumer: string | null }
  | { readonly is: 'tally'; readonly id: string; readonly tally: Tally };

/** Null for a znode that does not belong to the queue. */
export function parseChild(name: string): Child | null {
  if (ITEM.test(name)) return { is: 'item', id: name.slice('item-'.length) };
  const [, claimed, consumer = null] = CLAIM.exec(name) ?? [];
  if (claimed !== undefined) return { is: 'claim', id: claimed, consumer };
  const [, id, tag, attempts, behind = null] = TRIED.exec(name) ?? [];
  if (id === undefined) return null;
  if (tag === undefined) return { is: 'mark', id };
  return { is: 'tally', id, tally: { tag, attempts: Number(attempts), behind } };
}

/** The beginning of an id, to which the server appends a sequence number. */
export function idPrefix(key: number): string {
  return `${String(key).padStart(KEY_DIGITS, '0')}-`;
}

export function keyOf(id: string): number {
  return Number(id.slice(0, KEY_DIGITS));
}

/** `consumer` is the sequence number of the consumer's place. */
export function tagOf(consumer: string, uuid: string): string {
  return `${consumer}_${uuid.replaceAll('-', '')}`;
}

export function itemName(id: string): string {
  return `item-${id}`;
}

/** It ends like a sequential znode, by which the server's list of locks recognises a holder. */
export function claimName(id: string, tag: string): string {
  return `taken-${id}-${tag}-0000000000`;
}

export function markName(id: string): string {
  return `tried-${id}`;
}

export function tallyName(id: string, { tag, attempts, behind }: Tally): string {
  return `tried-${id}-${tag}-${attempts}${behind === null ? '' : `-${behind}`}`;
}
