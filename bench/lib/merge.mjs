// Several runs as one: on a machine that others share, a single run misses by chance what the next
// one reaches.
const isList = Array.isArray;

function joined(all) {
  const lists = {};
  for (const [name, samples] of all.flatMap((one) => Object.entries(one ?? {})))
    if (isList(samples)) lists[name] = [...(lists[name] ?? []), ...samples];
  return lists;
}

const subjectOf = ({ versions, options }) =>
  JSON.stringify([
    versions,
    options.servers,
    options.seconds,
    options.keys,
    Boolean(options.sweep),
  ]);

/** Of what `--json` has written: all samples of a row together, and what was said of them. */
export function mergeRuns(runs) {
  const [first] = runs;
  if (runs.some((run) => subjectOf(run) !== subjectOf(first)))
    throw new Error(
      'these runs measured different things: versions, servers, seconds, keys or sweep',
    );
  const titles = [...new Set(runs.flatMap((run) => run.rows.map(({ title }) => title)))];
  const rows = titles.map((title) => {
    const same = runs.flatMap((run) => run.rows.filter((row) => row.title === title));
    const failed = same.find(({ error }) => error !== undefined);
    return {
      ...same[0],
      ...(failed && { error: failed.error }),
      samples: joined(same.map(({ samples }) => samples)),
      floors: joined(same.map(({ floorSamples }) => floorSamples)),
      kernel: joined(same.map(({ kernel }) => kernel)),
      details: joined(same.map(({ details }) => details)),
    };
  });
  const rounds = runs.reduce((sum, { options }) => sum + options.rounds, 0);
  return { ...first, rows, options: { ...first.options, rounds, runs: runs.length } };
}
