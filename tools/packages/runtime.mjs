// The Node.js distribution that goes into the packages.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseChecksums, verifyChecksum } from './checksums.mjs';
import { byVersion, OLDEST } from './node-version.mjs';
import { run } from './run.mjs';

/** The libraries of glibc and GCC that official builds use, with Debian's package for each. */
export const SYSTEM_LIBRARIES = {
  'ld-linux-x86-64.so.2': 'libc6',
  'ld-linux-aarch64.so.1': 'libc6',
  'libc.so.6': 'libc6',
  'libdl.so.2': 'libc6',
  'libm.so.6': 'libc6',
  'libpthread.so.0': 'libc6',
  'librt.so.1': 'libc6',
  'libatomic.so.1': 'libatomic1',
  'libgcc_s.so.1': 'libgcc-s1',
  'libstdc++.so.6': 'libstdc++6',
};
const MACHINES = { x64: /Machine:.*X86-64/, arm64: /Machine:.*AArch64/ };
/** In an official build, and in NodeSource's packages. */
const LICENCES = ['LICENSE', 'share/doc/nodejs/LICENSE'];
const ADVICE = 'name an official build from nodejs.org with --node';

/** Describes the distribution in `home`, or throws if it would not run on another machine. */
export function inspectRuntime(home = resolve(process.execPath, '../..')) {
  const { arch, platform } = process;
  if (platform !== 'linux' || !(arch in MACHINES)) {
    throw new Error(`the packages are built on Linux for x64 or arm64, not ${platform}-${arch}`);
  }
  const program = resolve(home, 'bin/node');
  if (!existsSync(program)) throw new Error(`${program} does not exist; ${ADVICE}`);
  const elf = run('.', 'readelf', '--file-header', '--dynamic', '--version-info', program);
  if (!MACHINES[arch].test(elf)) {
    throw new Error(`${program} is not for ${arch}; build on a machine of its architecture`);
  }
  const libraries = elf.match(/(?<=Shared library: \[)[^\]]+/g) ?? [];
  const others = libraries.filter((name) => !(name in SYSTEM_LIBRARIES));
  if (others.length > 0) {
    throw new Error(`${program} needs the shared libraries ${others.join(', ')}; ${ADVICE}`);
  }
  const version = run('.', program, '--version').slice(1);
  if (byVersion(version, OLDEST) < 0) {
    throw new Error(`${program} is Node.js ${version}; Quoll needs ${OLDEST} or later`);
  }
  const licence = LICENCES.map((name) => resolve(home, name)).find(existsSync);
  if (licence === undefined) throw new Error(`${home} has no LICENSE file; ${ADVICE}`);
  const glibc = (elf.match(/(?<=Name: GLIBC_)[\d.]+/g) ?? []).sort(byVersion).at(-1);
  return { program, licence, version, arch, libraries, glibc };
}

/**
 * Unpacks the build for this machine from a folder such as https://nodejs.org/dist/latest-v24.x
 * into the new directory `home`, if it has the checksum that the folder lists.
 */
export async function downloadRuntime(url, home) {
  const folder = url.replace(/\/$/, '');
  const sums = parseChecksums(String(await download(`${folder}/SHASUMS256.txt`)));
  const pattern = new RegExp(`^node-v[\\d.]+-linux-${process.arch}\\.tar\\.gz$`);
  const name = [...sums.keys()].find((one) => pattern.test(one));
  if (name === undefined) throw new Error(`${url} has no build for linux-${process.arch}`);
  mkdirSync(home);
  writeFileSync(join(home, name), await download(`${folder}/${name}`));
  verifyChecksum(join(home, name), sums.get(name));
  run(home, 'tar', '--strip-components=1', '--no-same-owner', '-xzf', name);
  return home;
}

async function download(url) {
  const response = await fetch(url).catch((error) => {
    throw new Error(`cannot download ${url}: ${(error.cause ?? error).message}`);
  });
  if (!response.ok) throw new Error(`cannot download ${url}: status ${response.status}`);
  return Buffer.from(await response.arrayBuffer());
}
