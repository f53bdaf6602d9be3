// Writes the deb or the rpm with nFPM.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { COMPLETIONS } from './folder.mjs';
import { run } from './run.mjs';
import { SYSTEM_LIBRARIES } from './runtime.mjs';

const HOME = '/usr/lib/quoll';

/** Both depend on useradd. The rpm names files, whose packages differ among distributions. */
const FORMATS = {
  deb: {
    zshFolder: 'vendor-completions',
    licence: '/usr/share/doc/quoll/copyright',
    depends({ libraries, glibc }) {
      const names = [...new Set(libraries.map((name) => SYSTEM_LIBRARIES[name])), 'passwd'];
      return names.map((name) => (name === 'libc6' ? `libc6 (>= ${glibc})` : name));
    },
  },
  rpm: {
    zshFolder: 'site-functions',
    licence: '/usr/share/licenses/quoll/LICENSE',
    depends({ libraries, glibc }) {
      const versionOf = (name) => (name === 'libc.so.6' ? `GLIBC_${glibc}` : '');
      const files = ['/bin/bash', '/usr/sbin/useradd'];
      return [...libraries.map((name) => `${name}(${versionOf(name)})(64bit)`), ...files];
    },
  },
};

/** Packs `folder` into `target`, and writes its temporary files beside `folder`. */
export function writeWithNfpm(target, format, { folder, project, runtime, version, isQuick }) {
  const scratch = dirname(folder);
  const unit = readFileSync(join(folder, 'deploy/systemd/quoll.service'), 'utf8');
  // On PATH, an earlier installation in /usr/local would come first.
  writeFileSync(`${scratch}/unit`, unit.replaceAll('/usr/bin/env quoll', '/usr/bin/quoll'));
  const script = (name) => [name, join(project, `tools/packages/files/${name}.sh`)];
  const config = {
    name: 'quoll',
    version,
    // A rebuild with a newer Node.js must count as an upgrade.
    release: `1.node${runtime.version}`,
    arch: runtime.arch === 'x64' ? 'amd64' : runtime.arch,
    description: `ZooKeeper-compatible coordination service\nIncludes Node.js ${runtime.version}.`,
    maintainer: 'The Quoll project',
    license: 'Apache-2.0',
    section: 'database',
    depends: FORMATS[format].depends(runtime),
    contents: contentsOf(folder, project, FORMATS[format]),
    scripts: Object.fromEntries(['postinstall', 'preremove', 'postremove'].map(script)),
    deb: { compression: isQuick ? 'none' : 'gzip' },
    rpm: { compression: isQuick ? 'gzip:1' : 'gzip', buildhost: 'localhost' },
  };
  writeFileSync(`${scratch}/nfpm.yaml`, JSON.stringify(config));
  run(scratch, 'nfpm', 'package', '--packager', format, '--target', target);
}

function contentsOf(folder, project, { zshFolder, licence }) {
  const from = basename(folder);
  const file = (src, dst) => ({ src, dst, file_info: { mode: 0o644 } });
  const completion = (shell, dst) => file(`${from}/completions/${COMPLETIONS[shell]}`, dst);
  const needrestart = join(project, 'tools/packages/files/needrestart.conf');
  const entries = readdirSync(folder, { withFileTypes: true }).filter((e) => e.name !== 'conf');
  return [
    { type: 'dir', dst: HOME },
    ...entries.map((entry) => ({
      type: entry.isDirectory() ? 'tree' : 'file',
      src: `${from}/${entry.name}`,
      dst: `${HOME}/${entry.name}`,
    })),
    // Without it, zkServer.sh would read the configuration of Debian's ZooKeeper.
    { type: 'symlink', src: '/etc/quoll', dst: `${HOME}/conf` },
    { type: 'symlink', src: '../lib/quoll/bin/quoll', dst: '/usr/bin/quoll' },
    file(`${from}/conf/zoo_sample.cfg`, `${HOME}/zoo_sample.cfg`),
    file('unit', '/usr/lib/systemd/system/quoll.service'),
    { ...file(needrestart, '/etc/needrestart/conf.d/quoll.conf'), type: 'config|noreplace' },
    { type: 'dir', dst: dirname(licence) },
    file(`${from}/LICENSE`, licence),
    completion('bash', '/usr/share/bash-completion/completions/quoll'),
    completion('zsh', `/usr/share/zsh/${zshFolder}/_quoll`),
    completion('fish', '/usr/share/fish/vendor_completions.d/quoll.fish'),
  ];
}
