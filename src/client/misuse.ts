/**
 * What types refuse and JavaScript lets through: a version, an ACL or a callback in the place of
 * the options, as other clients take them. It would be ignored, and a write that was to depend on a
 * version would be carried out whatever version there is. Null: nothing is wrong.
 */
export function misuseOf(options: unknown): TypeError | null {
  if (options === undefined || (typeof options === 'object' && !Array.isArray(options)))
    return null;
  return new TypeError('options must be an object, such as { version: 3 } or { timeoutMs: 5_000 }');
}
