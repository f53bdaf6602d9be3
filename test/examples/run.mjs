// Runs each example against dist/. It must print what its `// →` comments say and exit by itself.
// The HTTP service has its own tests.
import { deepEqual, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import '../../examples/http-service/service.test.mjs';

const directory = join(import.meta.dirname, '../../examples');
const isExample = (name) => name.endsWith('.mjs') && name !== 'with-server.mjs';
const names = readdirSync(directory).filter(isExample);
ok(names.length > 0, 'no examples found');

for (const name of names) {
  test(name, () => {
    const path = join(directory, name);
    const comments = readFileSync(path, 'utf8').matchAll(/\/\/ → (.*)$/gm);
    const output = execFileSync(process.execPath, [path], { encoding: 'utf8', timeout: 300_000 });
    deepEqual(
      output.trimEnd().split('\n'),
      [...comments].map(([, line]) => line),
    );
  });
}
