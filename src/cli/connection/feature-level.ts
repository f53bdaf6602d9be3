/** Explains why a Quoll ensemble refuses `what`, an operation of feature level `level`. */
export function needsFeatureLevel(what: string, level: number): string {
  return (
    `${what} needs feature level ${level}, which the ensemble has not reached. ` +
    'Upgrade every server, and raise or remove quoll.maxFeatureLevel on each; ' +
    '"quoll status" shows the level'
  );
}
