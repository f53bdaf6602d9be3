// Bundles src/console into the flat files of dist/console/, which the admin server serves.
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { build } from 'rolldown';
import { noticesOf } from './notices.mjs';

/** In cascade order. */
const STYLES = ['base', 'layout', 'parts', 'ensemble', 'tree', 'activity'];

const read = (path) => readFileSync(path, 'utf8');

/** Returns the ids of the bundled modules. */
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
    output: {
      minify: true,
      comments: { annotation: false },
      entryFileNames: 'console.js',
      chunkFileNames: '[name]-[hash].js',
    },
  });
  // Browsers get these files without the package, so each carries its own notices.
  for (const { fileName, code, moduleIds } of output)
    writeFileSync(
      `dist/console/${fileName}`,
      `/*! ${noticesOf(moduleIds).replaceAll('*/', '* /')}*/\n${code}`,
    );
  const sheets = [
    'node_modules/uplot/dist/uPlot.min.css',
    ...STYLES.map((name) => `src/console/styles/${name}.css`),
  ];
  // Without comments and spacing. No string in these sheets spans lines or has `/*`, `;` or a brace.
  const css = sheets
    .map(read)
    .join('\n')
    .replace(/\/\*.*?\*\//gs, '')
    // The charts use neither uPlot's title nor its legend.
    .replace(/\.u-(title|legend|inline|series)[^{}]*\{[^}]*\}/g, '')
    .replace(/([{};,])\s*\n\s*/g, '$1')
    .replace(/([{;][\w-]+:) | (?=\{)|;(?=\})/g, '$1');
  writeFileSync('dist/console/console.css', css);
  return output.flatMap((chunk) => chunk.moduleIds);
}
