// The licence notices of the libraries in the bundles, derived from the bundles' module lists.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const PACKAGE_DIRECTORY = /^.*node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/;

function noticeOf(directory) {
  const read = (name) =>
    readFileSync(join(directory, name), 'utf8').replaceAll('\r\n', '\n').trim();
  const { name, version, license } = JSON.parse(read('package.json'));
  const files = readdirSync(directory).filter((file) => /^(licen[sc]e|copying|notice)/i.test(file));
  // Some of the AWS SDK's packages leave out the licence file that the others have.
  if (files.length === 0 && name.startsWith('@aws-sdk/') && license === 'Apache-2.0')
    return `${name} ${version} (${license})\n\nSee the licence of @aws-sdk/client-s3.`;
  if (files.length === 0) throw new Error(`cannot bundle ${name}: it has no licence file`);
  return [`${name} ${version} (${license})`, ...files.sort().map(read)].join('\n\n');
}

/** The directory of every package that has a module among `moduleIds`. */
export function packageDirectoriesOf(moduleIds) {
  return [...new Set([...moduleIds].flatMap((id) => PACKAGE_DIRECTORY.exec(id) ?? []))];
}

/** The text for every package that has a module among `moduleIds`. */
export function noticesOf(moduleIds) {
  const notices = new Set(packageDirectoriesOf(moduleIds).map(noticeOf).sort());
  const title = 'Quoll includes these libraries, under the following licences.';
  return `${[title, ...notices].join(`\n\n${'='.repeat(80)}\n`)}\n`;
}
