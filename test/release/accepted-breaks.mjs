// The deliberate changes to the last release's surface. Empty the list when a release is pinned.
//
// `rows` is a regular expression for the results of `breakingChanges`. `step` is a phrase from the
// break's upgrade step, under "Before you upgrade" in CHANGELOG.md.
export const acceptedBreaks = [];
