import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { describe, expect, it } from 'vitest';
import { withSlashes } from '../../src/common/base/platform.test-helper.ts';
import * as node from '../../src/entry/client.ts';
import * as browser from '../../src/entry/client-browser.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

interface Bundle {
  readonly code: string;
  readonly imports: readonly string[];
  readonly modules: readonly string[];
}

async function bundle(entry: string, format: 'esm' | 'cjs'): Promise<Bundle> {
  const build = await rolldown({ input: `${ROOT}src/entry/${entry}.ts`, external: [/^node:/] });
  const { output } = await build.generate({ format, codeSplitting: false });
  const [{ code, imports, moduleIds }] = output;
  return { code, imports, modules: moduleIds.map((id) => withSlashes(id.slice(ROOT.length))) };
}

describe('the package', () => {
  it('has a client for browsers that needs nothing of Node.js', async () => {
    const { code, imports, modules } = await bundle('client-browser', 'esm');
    expect(imports).toEqual([]);
    expect(modules.filter((id) => id.startsWith('src/common/io/node/'))).toEqual([]);
    expect(code).not.toMatch(/\b(?:Buffer|setImmediate|require)\b[.(]|\bprocess\./);
  });

  it('has one for Node.js that needs nothing else', async () => {
    const { imports } = await bundle('client', 'esm');
    const modules = ['diagnostics_channel', 'dns', 'net', 'os', 'perf_hooks', 'timers', 'vm'].map(
      (name) => `node:${name}`,
    );
    expect([...imports].sort()).toEqual(modules);
  });

  it('can be required: nothing in it waits at the top', async () => {
    await expect(bundle('client', 'cjs')).resolves.toBeDefined();
  });

  it('exports the same from both, but for the way to the network', () => {
    const more = Object.keys(node).filter((name) => !(name in browser));
    expect(more.sort()).toEqual(['connect', 'open']);
    expect(Object.keys(browser).filter((name) => !(name in node))).toEqual([]);
  });

  it('has the same version in the lock file, chart, image and changelog', () => {
    const read = (path: string) => readFileSync(`${ROOT}${path}`, 'utf8');
    const { version } = JSON.parse(read('package.json'));
    expect(JSON.parse(read('package-lock.json')).version).toBe(version);
    expect(read('deploy/helm/quoll/Chart.yaml')).toContain(
      `version: ${version}\nappVersion: ${version}\n`,
    );
    expect(read('deploy/docker/Dockerfile')).toContain(`image.version="${version}"`);
    expect(/^## (.*)/m.exec(read('CHANGELOG.md'))?.[1]).toBe(version);
  });

  it('depends on the native packages of the koffi that it bundles, and on nothing else', () => {
    const read = (path: string) => JSON.parse(readFileSync(`${ROOT}${path}`, 'utf8'));
    const { dependencies, optionalDependencies, scripts } = read('package.json');
    expect(dependencies).toBeUndefined();
    expect(optionalDependencies).toEqual(
      read('node_modules/koffi/package.json').optionalDependencies,
    );
    // An interrupted `npm pack` leaves it out; `npm run postpack` restores it.
    expect(scripts.prepare).toBe('node tools/prepare.mjs');
  });

  it('says where each of its entries is', () => {
    const { exports } = JSON.parse(readFileSync(`${ROOT}package.json`, 'utf8'));
    const entries = ['.', './server', './kerberos', './testing', './package.json'];
    expect(Object.keys(exports)).toEqual(entries);
    expect(exports['.'].default).toBe('./dist/client.js');
    expect(exports['.'].browser.default).toBe('./dist/client-browser.js');
  });
});
