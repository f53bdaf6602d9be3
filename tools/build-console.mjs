// Bundles src/console into the flat files of dist/console/, which the admin server serves.
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { build } from 'rolldown';

/** In cascade order. */
const STYLES = ['base', 'layout', 'parts', 'ensemble', 'tree', 'activity'];
const LIBRARIES = ['preact', 'uplot'];

const read = (path) => readFileSync(path, 'utf8');

export async function buildConsole() {
  cpSync('src/console/assets', 'dist/console', { recursive: true });
  const { output } = await build({
    input: 'src/console/main.tsx',
    platform: 'browser',
    tsconfig: 'src/console/tsconfig.json',
    logLevel: 'warn',
    write: false,
    output: { minify: true },
  });
  const licenses = LIBRARIES.map(
    (name) => `/*! ${name}\n${read(`node_modules/${name}/LICENSE`)}*/`,
  );
  writeFileSync('dist/console/console.js', [...licenses, output[0].code].join('\n'));
  const sheets = [
    'node_modules/uplot/dist/uPlot.min.css',
    ...STYLES.map((name) => `src/console/styles/${name}.css`),
  ];
  writeFileSync('dist/console/console.css', sheets.map(read).join('\n'));
}
