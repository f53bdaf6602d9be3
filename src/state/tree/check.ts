import { DecodeError } from '../../base/reader.ts';

/** Like `assert`, but for untrusted bytes: throws a DecodeError, which the caller can handle. */
export function check(condition: boolean, message: string): void {
  if (!condition) reject(message);
}

/** For checks that run once per znode, where V8 would not inline every call of `check`. */
export function reject(message: string): never {
  throw new DecodeError(`tree snapshot: ${message}`);
}
