// Publishes a tagged release: the image and the chart on ghcr.io, then the files on GitHub. Each
// DIRECTORY is an output of release.mjs. Needs gh, Helm and Docker with buildx, all logged in.
// First run it with --image on a machine of each architecture, because emulated builds are slow.
//   node tools/publish.mjs OWNER/REPOSITORY TAG --image
//   node tools/publish.mjs OWNER/REPOSITORY TAG DIRECTORY...
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseChecksums, verifyChecksum, writeChecksums } from './packages/checksums.mjs';
import { PACKAGE_FORMATS, versionOf } from './packages/packages.mjs';
import { root, run } from './packages/run.mjs';

const version = versionOf(root);
const CHART = `quoll-chart-${version}.tgz`;
const ARCHITECTURES = ['x64', 'arm64'];
/** The build options for each tag of the image. */
const IMAGE_TAGS = { [version]: [], [`${version}-drop-in`]: ['--target=drop-in'] };
const FILES = [
  `quoll-${version}.tgz`,
  CHART,
  ...ARCHITECTURES.flatMap((arch) =>
    PACKAGE_FORMATS.map((format) => `quoll-${version}-linux-${arch}.${format}`),
  ),
];

const imageOf = (repository) => `ghcr.io/${repository.toLowerCase()}`;

function pushNativeImages(image) {
  for (const [tag, options] of Object.entries(IMAGE_TAGS)) {
    const flags = ['--file=deploy/docker/Dockerfile', `--tag=${image}:${tag}-${process.arch}`];
    run(root, 'docker', 'buildx', 'build', ...flags, ...options, '--push', '.');
  }
}

/** Copies every file of the release into `target`, and verifies it. */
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
}

/** The source cannot name the image, whose name depends on the repository that publishes it. */
function nameImageInChart(files, image) {
  run(files, 'tar', '-xzf', CHART);
  const path = join(files, 'quoll/values.yaml');
  const values = readFileSync(path, 'utf8');
  const unnamed = /^image:\n( +#.*\n)* +repository: ""$/m;
  if (!unnamed.test(values)) throw new Error(`${CHART} has no empty image.repository`);
  writeFileSync(path, values.replace(unnamed, `image:\n  repository: ${image}`));
  run(files, 'tar', '-czf', CHART, 'quoll');
  rmSync(join(files, 'quoll'), { recursive: true });
}

/** The release comes last, because it announces the rest, and only it cannot be repeated. */
function upload(repository, tag, files) {
  const [owner] = repository.toLowerCase().split('/');
  const image = imageOf(repository);
  const charts = `oci://ghcr.io/${owner}/charts`;
  const images = Object.keys(IMAGE_TAGS).map((one) => `${image}:${one}`);
  for (const name of images) {
    const parts = ARCHITECTURES.map((arch) => `${name}-${arch}`);
    run(root, 'docker', 'buildx', 'imagetools', 'create', `--tag=${name}`, ...parts);
  }
  run(files, 'helm', 'push', CHART, charts);
  const notes = `Images: \`${images.join('` and `')}\`. Chart: \`${charts}/quoll\`. CHANGELOG.md lists the changes.`;
  const flags = [`--repo=${repository}`, '--verify-tag', `--title=${tag}`, `--notes=${notes}`];
  if (version.includes('-')) flags.push('--prerelease');
  console.log(run(files, 'gh', 'release', 'create', tag, ...flags, ...readdirSync(files)));
}

function publish([repository, tag, ...directories]) {
  if (directories.length === 0 || !/^[\w.-]+\/[\w.-]+$/.test(repository)) {
    throw new Error('usage: node tools/publish.mjs OWNER/REPOSITORY TAG --image|DIRECTORY...');
  }
  if (tag !== `v${version}`) throw new Error(`the tag is ${tag}, but package.json has ${version}`);
  if (directories.join() === '--image') return pushNativeImages(imageOf(repository));
  const files = mkdtempSync(join(tmpdir(), 'quoll-publish-'));
  try {
    collect(directories, files);
    nameImageInChart(files, imageOf(repository));
    writeChecksums(files);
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
