/**
 * The error for a version, an ACL or a callback passed in place of the options, as other clients
 * accept them; null otherwise. Ignoring it would make a conditional write unconditional.
 */
export function misuseOf(options: unknown): TypeError | null {
  if (options === undefined || (typeof options === 'object' && !Array.isArray(options)))
    return null;
  return new TypeError('options must be an object, such as { version: 3 } or { timeoutMs: 5_000 }');
}
