/** Validates options as plain JavaScript, JSON files and environment variables deliver them. */
import { type AclEntry, lacksHash } from '../common/protocol/acl.ts';

/** The limits of one call. */
export interface CallOptions {
  /** Rejects the call with the signal's reason. A request that was sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait for the reply, in milliseconds; `Infinity` for no limit. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Options as a program may pass them: a number or a boolean may be the text of an environment
 * variable, and null or undefined means "not set".
 */
export type Given<T> = {
  readonly [K in keyof T]: undefined extends T[K] ? OrText<T[K]> | null | undefined : OrText<T[K]>;
};

type OrText<V> = V extends number | boolean ? V | string : V;

export interface Rule {
  /** Follows the option's name in an error message. */
  readonly requirement: string;
  /** Returns the normalised value, undefined for "not set", or INVALID. May throw a TypeError. */
  readonly read: (value: unknown) => unknown;
  /** Set if no value is valid. */
  readonly isRefused?: true;
}

/** The options that one call takes, by name. */
export type Rules = Readonly<Record<string, Rule>>;

type WarningHandler = (message: string, code: string) => void;

const INVALID = Symbol('invalid');
/** Bounds the memory of warnings whose keys have a path. */
const WARNINGS_MAX = 1_000;
const warned = new Set<string>();
let warn: WarningHandler = (message) => console.warn(`quoll: ${message}`);

/** A grant may be passed as options, or spread into them, for its signal. */
const GRANT_FIELDS = new Set(['path', 'partition', 'fencingToken', 'isHeld', 'ended', 'multi']);

const BOOLEANS = new Map<string, boolean | undefined>([
  ...['true', '1', 'yes', 'on'].map((word) => [word, true] as const),
  ...['false', '0', 'no', 'off'].map((word) => [word, false] as const),
  ['', undefined],
]);

const FORMATS = new Map<string, string>([
  ...['bytes', 'nullable', 'string', 'json'].map((name) => [name, name] as const),
  ...['utf8', 'utf-8', 'text'].map((name) => [name, 'string'] as const),
  ['buffer', 'bytes'],
]);

/** A rule that accepts the values which pass `test`, unchanged. */
export function satisfying(expected: string, test: (value: unknown) => boolean): Rule {
  return { requirement: `must be ${expected}`, read: (value) => (test(value) ? value : INVALID) };
}

/** An empty string is an environment variable without a value. */
function numeric(expected: string, test: (value: number) => boolean): Rule {
  const read = (value: unknown): unknown => {
    if (typeof value === 'string' && value.trim() === '') return undefined;
    const number = typeof value === 'string' || typeof value === 'bigint' ? Number(value) : value;
    return typeof number === 'number' && test(number) ? number : INVALID;
  };
  return { requirement: `must be ${expected}`, read };
}

function lookUp(words: ReadonlyMap<string, unknown>, value: unknown): unknown {
  if (typeof value === 'object') return INVALID;
  const word = String(value).trim().toLowerCase();
  return words.has(word) ? words.get(word) : INVALID;
}

export function hasMethod(value: unknown, name: string): boolean {
  return typeof (value as Record<string, unknown> | null | undefined)?.[name] === 'function';
}

function isAclEntry(entry: Record<string, unknown> | null): boolean {
  if (typeof entry?.scheme !== 'string' || typeof (entry.id ?? '') !== 'string') return false;
  return /^\d+$/.test(String(entry.perms));
}

/**
 * A server stores `user:password` as if it were `user:hash`, in clear, and then admits no login as
 * that user. The error shows no part of the id, because any part may be the password.
 */
function readAcl(value: unknown): unknown {
  if (!Array.isArray(value) || !value.every(isAclEntry)) return INVALID;
  // The server refuses an id without a colon.
  const index = value.findIndex((entry: AclEntry) => entry.id?.includes(':') && lacksHash(entry));
  if (index < 0) return value;
  throw new TypeError(
    `acl[${index}] admits no login, because its digest id is not user:hash but holds a password, or a hash that getACL has hidden; make the entry with digestAcl({ user, password })`,
  );
}

interface CommonRules {
  readonly any: Rule;
  readonly boolean: Rule;
  readonly string: Rule;
  readonly function: Rule;
  readonly object: Rule;
  readonly signal: Rule;
  /** Milliseconds until a deadline, which may have passed. */
  readonly timeout: Rule;
  /** Milliseconds, 0 or more. */
  readonly duration: Rule;
  readonly acl: Rule;
  readonly as: Rule;
  integer(min: number, max?: number): Rule;
  number(min: number): Rule;
  oneOf(...values: readonly string[]): Rule;
  /** For a likely mistake, whose error should say what to do instead. */
  refused(advice: string): Rule;
}

export const Option: CommonRules = {
  any: satisfying('anything', () => true),
  boolean: {
    requirement: 'must be true or false',
    read: (value) => (typeof value === 'boolean' ? value : lookUp(BOOLEANS, value)),
  },
  string: satisfying('a string', (value) => typeof value === 'string'),
  function: satisfying('a function', (value) => typeof value === 'function'),
  object: satisfying('an object', (value) => typeof value === 'object' && !Array.isArray(value)),
  signal: satisfying('an AbortSignal', (value) => hasMethod(value, 'addEventListener')),
  timeout: numeric('a number of milliseconds', (value) => !Number.isNaN(value)),
  duration: numeric('a number of milliseconds, 0 or more', (value) => value >= 0),
  acl: {
    requirement: 'must be an array of { scheme, id, perms }, with perms a number such as Perm.all',
    read: readAcl,
  },
  as: {
    requirement: "must be 'bytes', 'nullable', 'string', 'json' or a codec { encode, decode }",
    read: (value) => {
      if (typeof value !== 'object') return FORMATS.get(value as string) ?? lookUp(FORMATS, value);
      return hasMethod(value, 'encode') || hasMethod(value, 'decode') ? value : INVALID;
    },
  },
  integer: (min, max) =>
    numeric(
      max === undefined ? `an integer, ${min} or more` : `an integer from ${min} to ${max}`,
      (value) => Number.isInteger(value) && value >= min && value <= (max ?? value),
    ),
  number: (min) => numeric(`a number, ${min} or more`, (value) => value >= min),
  oneOf: (...values) =>
    satisfying(`one of '${values.join("', '")}'`, (value) => values.includes(value as string)),
  refused: (advice) => ({
    requirement: `is not supported: ${advice}`,
    read: () => INVALID,
    isRefused: true,
  }),
};

export const CALL_RULES: Rules = { signal: Option.signal, timeoutMs: Option.timeout };

const NO_OPTIONS = Object.freeze({});

/**
 * Returns the options with their values normalised; the same object if none needs it. Null means
 * "not set". An invalid value throws a TypeError that names the option, and so does every name that
 * is not in `rules`: a caller relies on each option, so ignoring a `ca` or a `version` would send a
 * password in clear or lose an update. Every public call passes its options through here.
 */
export function checkOptions<T extends object>(
  subject: string,
  options: T | undefined,
  rules: Rules,
): T {
  if (options === undefined || options === null) return NO_OPTIONS as T;
  refuseMisuse(options);
  let result = options;
  for (const key in options) {
    const value = options[key];
    if (value === undefined) continue;
    const rule = Object.hasOwn(rules, key) ? rules[key] : undefined;
    if (rule === Option.any) continue;
    const read = value === null ? undefined : rule === undefined ? INVALID : rule.read(value);
    if (read === INVALID) {
      const carried = carriedOptions(options, key);
      if (carried !== null) return checkOptions(subject, carried as T, rules);
      throw rule ? invalidValue(subject, key, value, rule) : unknownOption(subject, key, rules);
    }
    if (read === value) continue;
    result = { ...result, [key]: read };
    if (read === undefined) delete result[key];
  }
  return result;
}

/** Normalises one value, or throws a TypeError that names it. */
export function checkValue<T>(subject: string, name: string, value: T, rule: Rule): T {
  const read = rule.read(value);
  if (read !== INVALID) return read as T;
  throw invalidValue(subject, name, value, rule);
}

function invalidValue(subject: string, name: string, value: unknown, rule: Rule): TypeError {
  return new TypeError(`${subject}: ${name} ${rule.requirement} (got ${describe(name, value)})`);
}

/** Checks the options of a call that takes only `signal` and `timeoutMs`. */
export function checkLimits(options: CallOptions | undefined): CallOptions {
  return checkOptions('options', options, CALL_RULES);
}

/** Error messages end up in logs, so they never show a value that may be a credential. */
function describe(name: string, value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'object') return Array.isArray(value) ? 'an array' : 'an object';
  const isSecret = /auth|sasl|pass|key|tls|ssl|acl/i.test(name);
  if (isSecret || typeof value === 'function') return `a ${typeof value}`;
  return typeof value === 'string' ? JSON.stringify(value.slice(0, 60)) : String(value);
}

/**
 * The options in an object that is passed for its signal: a grant, a job or an AbortController.
 * Null if `key` is no field of such an object.
 */
function carriedOptions(options: CallOptions, key: string): object | null {
  const { signal } = options;
  const isInstance = 'signal' in options && !Object.hasOwn(options, 'signal');
  if (!('fencingToken' in options)) {
    return isInstance && key === 'abort' && !Object.hasOwn(options, key)
      ? { ...options, signal }
      : null;
  }
  // A job's fields, such as `data`, are not the options that have the same names.
  if (isInstance) return { signal };
  if (!GRANT_FIELDS.has(key)) return null;
  const rest: Record<string, unknown> = {};
  for (const name in options) {
    if (!GRANT_FIELDS.has(name)) rest[name] = options[name as keyof CallOptions];
  }
  return rest;
}

/**
 * Refuses a version, an ACL or a callback passed in place of the options, as other clients accept
 * them. Ignoring it would make a conditional write unconditional.
 */
function refuseMisuse(options: unknown): void {
  if (options === undefined || (typeof options === 'object' && !Array.isArray(options))) return;
  throw new TypeError('options must be an object, such as { version: 3 } or { timeoutMs: 5_000 }');
}

function unknownOption(subject: string, key: string, rules: Rules): TypeError {
  const names = Object.keys(rules).filter((name) => rules[name]?.isRefused !== true);
  const problem = `${subject}: unknown option ${JSON.stringify(key.slice(0, 60))}`;
  return new TypeError(`${problem}; the options are ${names.join(', ')}`);
}

/** Prints a warning, unless one with the same `key` has been printed. */
export function warnOnce(code: string, message: string, key: string = message): void {
  if (warned.has(key) || warned.size >= WARNINGS_MAX) return;
  warned.add(key);
  warn(message, code);
}

/** Lets a runtime's entry point send warnings somewhere other than the console. */
export function setWarningHandler(handler: WarningHandler): void {
  warn = handler;
}
