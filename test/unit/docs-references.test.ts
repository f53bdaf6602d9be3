import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const exists = (path: string) => existsSync(join(ROOT, path));
const captures = (text: string, pattern: RegExp) =>
  [...text.matchAll(pattern)].map(([, capture = '']) => capture);

function filesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules' && !name.startsWith('.'))
    .flatMap((entry) => {
      const path = `${folder}/${entry.name}`;
      return entry.isDirectory() ? filesIn(path) : [path];
    });
}

const files = [
  ...readdirSync(ROOT),
  ...['docs', 'examples', 'src', 'test', 'bench', 'spec', 'tools'].flatMap(filesIn),
];
const pages = files.filter((path) => path.endsWith('.md'));
const manual = pages.filter((path) => path.startsWith('docs/') || !path.includes('/'));
const sources = files.filter((path) => /\.(ts|mjs)$/.test(path));

const proseOf = (page: string) => read(page).replace(/^ *```[\s\S]*?^ *```$/gm, '');

/** The anchors that GitHub generates for a page's headings. */
function anchorsOf(page: string): string[] {
  return captures(proseOf(page), /^#+ (.*)$/gm).map((heading) =>
    heading
      .toLowerCase()
      .replace(/\]\(.*?\)/g, '')
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

/** A page's local links, relative to the repository root. */
function linksOf(page: string): string[] {
  return captures(proseOf(page).replace(/`[^`\n]*`/g, ''), /\]\(([^)\s:]+)\)/g).map((link) =>
    link.startsWith('#') ? page + link : posix.join(dirname(page), link),
  );
}

function resolves(target: string): boolean {
  const [path = '', anchor] = target.split('#');
  return exists(path) && (anchor === undefined || anchorsOf(path).includes(anchor));
}

function brokenReferences(paths: string[], find: (path: string) => string[], isValid = resolves) {
  const found = paths.flatMap((path) => find(path).map((target) => ({ path, target })));
  expect(found.length).toBeGreaterThan(5);
  return found.filter(({ target }) => !isValid(target)).map((bad) => `${bad.path}: ${bad.target}`);
}

it('links and anchors in Markdown files resolve', () => {
  expect(brokenReferences(pages, linksOf)).toEqual([]);
});

it('manual pages named in source files and READMEs exist', () => {
  const named = (path: string) => captures(read(path), /\b(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g);
  expect(brokenReferences([...sources, ...pages], named)).toEqual([]);
});

it('source paths named in the manual exist', () => {
  const named = (page: string) => captures(read(page), /`((?:src|test|bench|tools)\/[\w./-]+)`/g);
  expect(brokenReferences(manual, named)).toEqual([]);
});

const { scripts } = JSON.parse(read('package.json'));
const scriptsNamedIn = (path: string) => captures(read(path), /npm run (\w[\w:-]*)/g);

it('npm scripts named in pages and source files exist', () => {
  const exists = (name: string) => name in scripts;
  expect(brokenReferences([...pages, ...sources], scriptsNamedIn, exists)).toEqual([]);
});

it('CONTRIBUTING explains every npm script and group of CI jobs', () => {
  const explained = [
    ...scriptsNamedIn('CONTRIBUTING.md'),
    'prepare',
    'prepack',
    'postpack',
    'prestart',
    'start',
    'test',
  ];
  expect(Object.keys(scripts).filter((name) => !explained.includes(name))).toEqual([]);
  const groups = captures(read('.ci/run.jobs'), /^([\w-]+)/gm);
  expect(groups).toContain('unit');
  expect(groups.filter((name) => !read('CONTRIBUTING.md').includes(`\`${name}\``))).toEqual([]);
});

it('pages in the npm package link only to files in the package', () => {
  const packed = [...JSON.parse(read('package.json')).files, 'LICENSE'];
  const isPacked = (target: string) => packed.includes(target.split(/[/#]/)[0]);
  expect(brokenReferences(pages.filter(isPacked), linksOf, isPacked)).toEqual([]);
});

/** Pages that only point to the new place of their text. */
const MOVED = [
  'docs/configuration.md',
  'docs/from-zookeeper.md',
  'docs/operating/backup-and-recovery.md',
];

it.each([
  'docs/configuration.md',
  'docs/from-zookeeper.md',
  'docs/migrating/from-zookeeper.md',
  'docs/operating/archive.md',
  'docs/operating/backup-and-recovery.md#missing-log',
  'docs/operating/disk-faults.md#missing-log',
  'docs/operating/reconfigure.md#shrink-an-ensemble',
  'docs/operating/security.md#enable-encryption-without-downtime',
])('%s, which a released message or chart names, exists', (target) => {
  expect(resolves(target)).toBe(true);
});

it('an index lists every page of the manual', () => {
  const indexes = ['docs/README.md', 'docs/client/README.md'];
  const listed = [...indexes, ...indexes.flatMap(linksOf), ...MOVED];
  expect(pages.filter((page) => page.startsWith('docs/') && !listed.includes(page))).toEqual([]);
});
