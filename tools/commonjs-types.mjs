// Copies the declarations for CommonJS projects. TypeScript takes their module format from the
// nearest package.json, and under `module: node16` refuses to require an ES module.
import { cpSync, rmSync, writeFileSync } from 'node:fs';

rmSync('dist/types-cjs', { recursive: true, force: true });
cpSync('dist/types', 'dist/types-cjs', { recursive: true });
writeFileSync('dist/types-cjs/package.json', '{ "type": "commonjs" }\n');
