// The CycloneDX bill of materials. Scanners cannot find bundled libraries without it.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageDirectoriesOf } from './notices.mjs';

function componentOf(directory) {
  const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
  const { name, version, license } = JSON.parse(manifest);
  if (typeof license !== 'string') throw new Error(`cannot bundle ${name}: it names no licence`);
  const purl = `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;
  const licenses = [license.includes(' ') ? { expression: license } : { license: { id: license } }];
  return { type: 'library', 'bom-ref': purl, name, version, purl, licenses };
}

/**
 * The document for every package that has a module among `moduleIds`. It has no time or serial
 * number, so that the same libraries give the same bytes. It has no dependency graph, because the
 * module ids do not say which package imports which.
 */
export function sbomOf(moduleIds) {
  const bundled = packageDirectoriesOf(moduleIds).map(componentOf);
  const byPurl = new Map(bundled.map((component) => [component.purl, component]));
  const purls = [...byPurl.keys()].sort();
  const quoll = { ...componentOf('.'), type: 'application' };
  const document = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: quoll },
    components: purls.map((purl) => byPurl.get(purl)),
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}
