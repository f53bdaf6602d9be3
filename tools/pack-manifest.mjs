// Keeps the `prepare` script out of the packed package.json. A clone and a git URL need it to
// build, but package managers warn about a dependency that has it. `npm pack` runs this as
// `prepack` with `strip`, and as `postpack` with `restore`.
//
// Each step edits only that line, so `restore` also repairs an interrupted `npm pack`.
import { readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';

const MANIFEST = 'package.json';
const { atime, mtime } = statSync(MANIFEST);
const manifest = JSON.parse(readFileSync(MANIFEST, 'utf8'));
const { prepare = 'node tools/prepare.mjs', ...others } = manifest.scripts;
manifest.scripts = process.argv[2] === 'strip' ? others : { prepare, ...others };
writeFileSync(MANIFEST, `${JSON.stringify(manifest, null, 2)}\n`);
// A newer package.json would make tools/prepare.mjs build again.
utimesSync(MANIFEST, atime, mtime);
