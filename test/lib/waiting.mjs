export function pauseMs(milliseconds) {
  return new Promise((done) => setTimeout(done, milliseconds));
}

/** Waits until `condition` gives something, which is the result; false when it never does. */
export async function waitFor(condition, limitMs, everyMs = 20) {
  const deadline = performance.now() + limitMs;
  for (;;) {
    const result = await condition();
    if (result) return result;
    if (performance.now() > deadline) return false;
    await pauseMs(everyMs);
  }
}

/** The same, but throws when it never does. */
export async function eventually(what, condition, limitMs = 20_000, everyMs = 20) {
  const result = await waitFor(condition, limitMs, everyMs);
  if (result === false) throw new Error(`not within ${limitMs} ms: ${what}`);
  return result;
}
