// Lasting conditions under which an ensemble is slow, but must keep working.

const SMALL_VALUE_BYTES = 1_000;

const SINGLE = {
  bandwidth: { title: '4 Mbit/s', mbit: 4, valueBytes: 900_000 },
  cpu: { title: '3 % of a core', cpuShare: 0.03 },
  delay: { title: '600 ms round trip', roundTripMs: 600 },
  loss: { title: '5 % loss', loss: 0.05 },
  disk: { title: '300 ms fsync', syncMs: 300 },
};

export const CONDITION_NAMES = Object.keys(SINGLE);

/** `name` is one of `CONDITION_NAMES`, or several joined by `+`. */
export function conditionOf(name) {
  const parts = name.split('+').map((part) => {
    if (!Object.hasOwn(SINGLE, part))
      throw new Error(`unknown condition "${part}"; use ${CONDITION_NAMES.join(', ')}, or A+B`);
    return SINGLE[part];
  });
  const merged = Object.assign({ valueBytes: SMALL_VALUE_BYTES }, ...parts);
  // With delay or loss, TCP reaches only a part of a link's bandwidth.
  const syncLimit = merged.mbit && parts.length > 1 ? 15 : 5;
  return { ...merged, syncLimit, title: parts.map(({ title }) => title).join(', ') };
}
