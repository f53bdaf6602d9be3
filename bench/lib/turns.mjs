// The speed of a shared machine changes from minute to minute, so figures that readers compare are
// measured in turns.

/** Returns the samples of each subject. Each round begins with another subject. */
export async function inTurns(subjects, rounds, measure) {
  const samples = subjects.map(() => []);
  for (let round = 0; round < rounds; round++) {
    for (const step of subjects.keys()) {
      const i = (step + round) % subjects.length;
      samples[i].push(await measure(subjects[i], round));
    }
  }
  return samples;
}
