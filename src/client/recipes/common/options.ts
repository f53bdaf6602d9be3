import type { AclEntry } from '../../../common/protocol/acl.ts';
import {
  checkOptions,
  checkValue,
  Option,
  type Rule,
  type Rules,
  satisfying,
} from '../../options.ts';
import { copyOf } from './copies.ts';

export interface AclOptions {
  /** The ACL of every znode that the recipe creates, parents included. Default: the client's. */
  readonly acl?: readonly AclEntry[] | undefined;
}

export const NODE_KEYS: readonly ('data' | 'acl')[] = ['data', 'acl'];
export const LOCK_KEYS: readonly ('data' | 'acl' | 'names')[] = [...NODE_KEYS, 'names'];

const PORT = Option.integer(0, 65_535);
const NUMBER: Rule = { ...Option.timeout, requirement: 'must be a number' };

/** An option has the same meaning in every recipe that takes it. */
const RULES: Rules = {
  acl: Option.acl,
  address: Option.string,
  as: Option.as,
  attempts: Option.number(1),
  check: Option.function,
  concurrency: Option.integer(1),
  // A stream could not be sent again on a retry.
  data: satisfying(
    'a string or a Uint8Array',
    (data) => typeof data === 'string' || ArrayBuffer.isView(data),
  ),
  everyMs: Option.number(1),
  fetch: Option.function,
  filter: Option.function,
  format: Option.oneOf('long', 'int', 'text'),
  history: Option.integer(0, 1_000),
  id: Option.string,
  isEnabled: Option.boolean,
  layout: Option.oneOf('curator', 'dubbo'),
  names: Option.oneOf('curator', 'kazoo'),
  onError: Option.function,
  parents: Option.oneOf('container', 'persistent'),
  port: PORT,
  protocol: satisfying('a URL scheme such as "tri"', (name) => /^[\w+.-]+$/.test(String(name))),
  reach: Option.oneOf('node', 'children', 'tree'),
  restMs: Option.duration,
  signal: Option.signal,
  sslPort: PORT,
  stands: Option.boolean,
  strategy: Option.function,
  timeoutMs: Option.timeout,
};

/**
 * Validates and normalises options; see `checkOptions`. The result has only those of `keys` that
 * are set, so it can be spread into the options of a request. Data is copied, because a recipe
 * uses it long after the call.
 */
export function recipeOptions<T extends object>(
  subject: string,
  options: T,
  keys: readonly (keyof T & string)[],
): T {
  const rules = Object.fromEntries(keys.map((key) => [key, RULES[key] ?? Option.any]));
  const checked = checkOptions(subject, options, rules);
  const present = keys.filter((key) => checked[key] !== undefined);
  const kept = (key: keyof T): unknown =>
    key === 'as' || key === 'signal' ? checked[key] : copyOf(checked[key]);
  return Object.fromEntries(present.map((key) => [key, kept(key)])) as T;
}

/** A required number, which may arrive as the text of an environment variable. */
export function numberArgument(subject: string, name: string, value: unknown): number {
  const number = checkValue(subject, name, value, NUMBER);
  if (typeof number === 'number') return number;
  throw new TypeError(`${subject}: ${name} must be a number (got an empty string)`);
}
