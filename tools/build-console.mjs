// Bundles src/console into the flat files of dist/console/, which the admin server serves.
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { build } from 'rolldown';

/** In cascade order. */
const STYLES = ['base', 'layout', 'parts', 'ensemble', 'tree', 'activity'];

const read = (path) => readFileSync(path, 'utf8');

export async function buildConsole() {
  rmSync('dist/console', { recursive: true, force: true });
  cpSync('src/console/assets', 'dist/console', { recursive: true });
  const { output } = await build({
    input: 'src/console/main.tsx',
    platform: 'browser',
    tsconfig: 'src/console/tsconfig.json',
    logLevel: 'warn',
    write: false,
    // With the hash, a page that outlives an upgrade cannot load a chunk of another version.
    output: { minify: true, entryFileNames: 'console.js', chunkFileNames: '[name]-[hash].js' },
  });
  for (const { fileName, code, moduleIds } of output)
    writeFileSync(`dist/console/${fileName}`, [...licenses(moduleIds), code].join('\n'));
  const sheets = [
    'node_modules/uplot/dist/uPlot.min.css',
    ...STYLES.map((name) => `src/console/styles/${name}.css`),
  ];
  writeFileSync('dist/console/console.css', sheets.map(read).join('\n'));
}

function licenses(moduleIds) {
  const packages = new Map();
  for (const id of moduleIds) {
    const [folder, name] =
      /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(id.replaceAll('\\', '/')) ?? [];
    if (name !== undefined) packages.set(name, folder);
  }
  return [...packages].map(([name, folder]) => {
    const file = readdirSync(folder).find((one) => /^licen[cs]e/i.test(one));
    return `/*! ${name}\n${read(`${folder}/${file}`)}*/`;
  });
}
