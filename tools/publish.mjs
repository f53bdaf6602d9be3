// Publishes a tagged release: the image and the chart on ghcr.io, then the files on GitHub. Each
// DIRECTORY is an output of release.mjs. Needs gh, Helm and Docker with buildx, all logged in.
//   node tools/publish.mjs OWNER/REPOSITORY TAG DIRECTORY...
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseChecksums, verifyChecksum, writeChecksums } from './packages/checksums.mjs';
import { PACKAGE_FORMATS, versionOf } from './packages/packages.mjs';
import { root, run } from './packages/run.mjs';

const version = versionOf(root);
const CHART = `quoll-chart-${version}.tgz`;
const FILES = [
  `quoll-${version}.tgz`,
  CHART,
  ...['x64', 'arm64'].flatMap((arch) =>
    PACKAGE_FORMATS.map((format) => `quoll-${version}-linux-${arch}.${format}`),
  ),
];

/** Copies every file of the release into `target`, verifies it, and writes one list of checksums. */
function collect(directories, target) {
  const builds = directories.map((directory) => {
    return { directory, sums: parseChecksums(readFileSync(join(directory, 'SHA256SUMS'), 'utf8')) };
  });
  for (const name of FILES) {
    const build = builds.find(({ sums }) => sums.has(name));
    if (build === undefined) throw new Error(`${name} is not in ${directories.join(' or ')}`);
    verifyChecksum(join(build.directory, name), build.sums.get(name));
    cpSync(join(build.directory, name), join(target, name));
  }
  writeChecksums(target);
}

/** The release comes last, because it announces the rest, and only it cannot be repeated. */
function upload(repository, tag, files) {
  const [owner, name] = repository.toLowerCase().split('/');
  const image = `ghcr.io/${owner}/${name}:${version}`;
  const charts = `oci://ghcr.io/${owner}/charts`;
  const build = ['--platform=linux/amd64,linux/arm64', '--file=deploy/docker/Dockerfile'];
  run(root, 'docker', 'buildx', 'build', ...build, `--tag=${image}`, '--push', '.');
  run(files, 'helm', 'push', CHART, charts);
  const notes = `Image: \`${image}\`. Chart: \`${charts}/quoll\`. CHANGELOG.md lists the changes.`;
  const flags = [`--repo=${repository}`, '--verify-tag', `--title=${tag}`, `--notes=${notes}`];
  if (version.includes('-')) flags.push('--prerelease');
  console.log(run(files, 'gh', 'release', 'create', tag, ...flags, ...readdirSync(files)));
}

function publish([repository, tag, ...directories]) {
  if (directories.length === 0 || !/^[\w.-]+\/[\w.-]+$/.test(repository)) {
    throw new Error('usage: node tools/publish.mjs OWNER/REPOSITORY TAG DIRECTORY...');
  }
  if (tag !== `v${version}`) throw new Error(`the tag is ${tag}, but package.json has ${version}`);
  const files = mkdtempSync(join(tmpdir(), 'quoll-publish-'));
  try {
    collect(directories, files);
    upload(repository, tag, files);
  } finally {
    rmSync(files, { recursive: true, force: true });
  }
}

try {
  publish(process.argv.slice(2));
} catch (error) {
  console.error(`error: ${error.message}`);
  process.exitCode = 1;
}
