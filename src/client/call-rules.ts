/** The options that each kind of call accepts. */
import { CALL_RULES, checkOptions, Option, type Rule, type Rules, satisfying } from './options.ts';
import { WatchQueue } from './watch.ts';

const INT32 = Option.integer(-(2 ** 31), 2 ** 31 - 1);
const LIST = satisfying('an array', Array.isArray);

/** An empty string is invalid here: reading it as "not set" would make the write unconditional. */
const version: Rule = {
  requirement: 'must be an integer, such as stat.version',
  read: (value) => INT32.read(value) ?? INT32.read(Number.NaN),
};

const watch = satisfying(
  'a function or a WatchQueue',
  (value) => typeof value === 'function' || value instanceof WatchQueue,
);

export const READ_RULES: Rules = { ...CALL_RULES, watch };
export const DATA_RULES: Rules = { ...CALL_RULES, as: Option.as };
export const GET_DATA_RULES: Rules = { ...DATA_RULES, watch };
export const VERSION_RULES: Rules = { ...CALL_RULES, version };
export const SET_DATA_RULES: Rules = { ...DATA_RULES, version };

/** The parts of a transaction or a group of reads. Its `commit` or `run` takes the limits. */
export const READ_PART_RULES: Rules = { as: Option.as };
export const VERSION_PART_RULES: Rules = { version };
export const SET_DATA_PART_RULES: Rules = { as: Option.as, version };

export const CREATE_PART_RULES: Rules = {
  as: Option.as,
  // `newCreate` checks the mode and the range of the TTL, and reports BadArguments.
  mode: Option.any,
  ttlMs: Option.timeout,
  ephemeral: Option.boolean,
  sequential: Option.boolean,
  acl: Option.acl,
};

export const CREATE_RULES: Rules = { ...CALL_RULES, ...CREATE_PART_RULES };

const sequential = Option.refused('a sequential znode is always new; use create');

export const CREATE_IF_ABSENT_RULES: Rules = { ...CREATE_RULES, sequential };

export const CREATE_RECURSIVE_RULES: Rules = {
  ...CREATE_RULES,
  parents: Option.oneOf('persistent', 'container'),
};

/** Ignoring it would leave a znode that outlives its session or its TTL. */
const lifetime = Option.refused('put creates only persistent znodes; use create');

export const PUT_RULES: Rules = {
  ...DATA_RULES,
  acl: Option.acl,
  version: Option.refused('put writes whatever the version is; use setData'),
  sequential,
  mode: lifetime,
  ephemeral: lifetime,
  ttlMs: lifetime,
};

export const WATCH_RULES: Rules = {
  ...CALL_RULES,
  recursive: Option.boolean,
  onEvent: Option.function,
};

export const RECONFIG_RULES: Rules = {
  ...CALL_RULES,
  joining: LIST,
  leaving: LIST,
  members: LIST,
  fromVersion: satisfying('an integer', (value) => Number.isInteger(Number(value))),
};

export const FOLLOW_RULES: Rules = {
  ...CALL_RULES,
  prefer: Option.function,
  choose: Option.oneOf('any', 'nearest', 'leastLoaded'),
};

export const QUOTA_RULES: Rules = {
  count: Option.integer(-1),
  bytes: Option.integer(-1),
  hardCount: Option.integer(-1),
  hardBytes: Option.integer(-1),
};

/** Runs `send` with checked options. Errors reject, without an async function's extra promise. */
export function withOptions<O extends object, T>(
  subject: string,
  options: O | undefined,
  rules: Rules,
  send: (options: O) => Promise<T>,
): Promise<T> {
  try {
    return send(checkOptions(subject, options, rules));
  } catch (error) {
    return Promise.reject(error);
  }
}
