// The folder that the archive contains, and that the deb and the rpm install as /usr/lib/quoll.
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, relative } from 'node:path';
import { sha256Of } from './checksums.mjs';
import { run } from './run.mjs';

const COPIED = ['dist', 'deploy', 'docs', 'package.json', 'README.md', 'CHANGELOG.md', 'LICENSE'];
/** Type declarations serve only the library, and the image's scripts only the image. */
const LEFT_OUT = /^(dist\/types|dist\/.*\.cache|deploy\/docker|docs\/images)/;
export const COMPLETIONS = { bash: 'quoll.bash', zsh: '_quoll', fish: 'quoll.fish' };

/** `project` is a built copy of the repository. */
export function writeFolder(folder, project, runtime) {
  const filter = (path) => !LEFT_OUT.test(relative(project, path));
  const copy = (from, to) => {
    cpSync(from, join(folder, to), { recursive: true, dereference: true, filter });
  };
  for (const name of [...COPIED, `node_modules/@koromix/koffi-linux-${runtime.arch}`]) {
    copy(join(project, name), name);
  }
  copy(runtime.program, 'runtime/bin/node');
  copy(runtime.licence, 'runtime/LICENSE');
  listRuntime(join(folder, 'dist/sbom.cdx.json'), runtime);
  copy(join(project, 'tools/packages/files/quoll.sh'), 'bin/quoll');
  dropUnknownFlag(join(folder, 'bin/quoll'), runtime);
  for (const name of readdirSync(join(folder, 'deploy/bin'))) {
    symlinkSync(`../deploy/bin/${name}`, join(folder, 'bin', name));
  }
  // Its first line looks for node on PATH.
  chmodSync(join(folder, 'dist/quoll.cjs'), 0o644);
  mkdirSync(join(folder, 'completions'));
  for (const [shell, name] of Object.entries(COMPLETIONS)) {
    const script = run(folder, 'bin/quoll', 'completion', shell);
    writeFileSync(join(folder, 'completions', name), `${script}\n`);
  }
  copy(join(project, 'tools/packages/files/zoo.cfg'), 'conf/zoo_sample.cfg');
  // The modes must not depend on the builder's umask.
  run(folder, 'chmod', '-R', 'u=rwX,go=rX', '.');
}

/** Node.js before 22.14 would refuse to start. */
function dropUnknownFlag(launcher, { program }) {
  const flag = '--disable-sigusr1';
  if (run('.', program, '--help').includes(flag)) return;
  writeFileSync(launcher, readFileSync(launcher, 'utf8').replace(flag, ''));
}

function listRuntime(sbomPath, { program, version }) {
  const sbom = JSON.parse(readFileSync(sbomPath, 'utf8'));
  const purl = `pkg:generic/node@${version}`;
  sbom.components.push({
    type: 'platform',
    'bom-ref': purl,
    name: 'node',
    version,
    purl,
    // Vulnerability databases list Node.js under this name.
    cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
    hashes: [{ alg: 'SHA-256', content: sha256Of(program) }],
    licenses: [{ license: { id: 'MIT' } }],
  });
  writeFileSync(sbomPath, `${JSON.stringify(sbom, null, 2)}\n`);
}
