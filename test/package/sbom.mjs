// The check of a bill of materials, for the tarball and the image.
import assert from 'node:assert/strict';
import { JsonStrictValidator } from '@cyclonedx/cyclonedx-library/Validation';

/** One library each from the command, a file that loads on first use, and the console. */
const BUNDLED = ['commander', '%40aws-sdk/client-s3', 'preact'];

/** `read` returns the text of a file in dist/. */
export async function checkSbom(read) {
  const text = await read('sbom.cdx.json');
  const { specVersion, components, dependencies } = JSON.parse(text);
  assert.equal(await new JsonStrictValidator(specVersion).validate(text), null);
  assert.equal(dependencies, undefined, 'the list of bundled modules gives no dependency graph');
  const noticed = (await read('THIRD-PARTY-NOTICES.txt')).match(/(?<=^={80}\n)\S+ \S+(?= \()/gm);
  const listed = components.map(({ name, version }) => `${name} ${version}`);
  assert.deepEqual(listed.sort(), noticed.sort());
  const has = (name) => components.some(({ purl }) => purl.startsWith(`pkg:npm/${name}@`));
  assert.deepEqual([...BUNDLED, 'vitest', 'rolldown'].filter(has), BUNDLED);
}
