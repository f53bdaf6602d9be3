// Makes the files of a release from the last commit, with their checksums. It publishes nothing.
// Needs git and the npm registry; the chart needs Helm, and the deb and the rpm need nFPM.
//   node tools/release.mjs [--only npm,chart,tar.gz,deb,rpm] [--node DIRECTORY|URL] [DIRECTORY]
import { byVersion, OLDEST } from './packages/node-version.mjs';

// A distribution's Node.js may be too old even to parse the rest, or a top-level await.
if (byVersion(process.versions.node, OLDEST) < 0) {
  console.error(
    `error: the build needs Node.js ${OLDEST} or later, not ${process.versions.node}; install it from nodejs.org`,
  );
  process.exitCode = 1;
} else void import('./packages/release.mjs');
