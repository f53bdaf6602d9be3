import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseAst } from 'rolldown/parseAst';
import type { ESTree } from 'rolldown/utils';
import { describe, expect, it } from 'vitest';
import { withSlashes } from '../../src/common/base/platform.test-helper.ts';

const SRC = fileURLToPath(new URL('../../src/', import.meta.url));
const COLUMNS_MAX = 100;
const FUNCTION_LINES_MAX = 70;

/** What each group may import. Within a group, a folder imports only lower `LAYERS`. */
const IMPORTS: Record<string, readonly string[]> = {
  common: [],
  core: ['common/base', 'common/protocol'],
  server: ['common', 'core'],
  client: ['common/base', 'common/protocol', 'common/io'],
  testing: ['common', 'server', 'client'],
  entry: ['common', 'core', 'server', 'client', 'testing'],
  cli: ['common', 'core', 'server', 'client', 'entry'],
  image: ['common', 'server', 'cli'],
  console: ['common/base', 'server/admin', 'server/problems'],
  sim: ['common', 'core', 'server'],
};

/** The folders from the lowest layer up, as the table in ARCHITECTURE.md lists them. */
const LAYERS: string[] =
  readFileSync(join(SRC, '../ARCHITECTURE.md'), 'utf8').match(/(?<=^\| \[`)[\w/-]+(?=\/`)/gm) ?? [];

const CORES = ['common/base', 'common/protocol', 'core'];
const PURE = [
  ...CORES,
  'client/core',
  'server/health',
  'server/cluster/admission/election-plan.ts',
  'server/cluster/bootstrap/plan.ts',
  'server/cluster/lineage/service-plan.ts',
  'server/cluster/lineage/step.ts',
  'server/cluster/reconfig/plan.ts',
  'server/runtime/startup/plan.ts',
  'server/runtime/startup/plan-history.ts',
  'server/storage/undo/undo-plan.ts',
];
const BANNED_IN_PURE =
  /\b(Date|setTimeout|setInterval|setImmediate|queueMicrotask|process|Buffer|console)\b|Math\.random|\basync\b|\bawait\b|\bPromise\b/;
const NODE_ALLOWED = [
  'common/io/node',
  'common/subtree',
  'server/admin/http',
  'server/security/tls',
  'server/security/peers',
  'cli',
  'image',
];
/** These choose the real disk, network and clock. Other code gets them through `common/io`. */
const NODE_WIRING =
  /^(common\/io|cli|image|server\/security\/tls)\/|^entry\/(server|client|client-tls|embedded|embedded-thread|http|io-thread|kerberos)\.ts$|^testing\/world\.ts$|^sim\/(bugs\/)?main\.ts$/;

const isIn = (name: string, paths: readonly string[]): boolean =>
  paths.some((path) => `${name}/`.startsWith(`${path}/`));
const layerOf = (name: string): number => LAYERS.findLastIndex((layer) => isIn(name, [layer]));

function mayImport(name: string, target: string): boolean {
  const [group = ''] = name.split('/');
  if (target.startsWith('../')) return target === '../package.json';
  if (target === 'common/io/node/time-slice.ts') return isIn(name, NODE_ALLOWED);
  if (isIn(target, ['common/io/node'])) return NODE_WIRING.test(name);
  if (isIn(target, [group])) return layerOf(target) <= layerOf(name);
  return isIn(target, IMPORTS[group] ?? []);
}

interface Source {
  readonly name: string;
  readonly folder: string;
  readonly text: string;
  readonly lines: readonly string[];
  readonly isTest: boolean;
}

function walk(directory: string): string[] {
  return readdirSync(directory).flatMap((name) => {
    const path = join(directory, name);
    return statSync(path).isDirectory() ? walk(path) : /\.tsx?$/.test(path) ? [path] : [];
  });
}

const sources: Source[] = walk(SRC).map((path) => {
  const name = withSlashes(relative(SRC, path));
  const text = readFileSync(path, 'utf8');
  const isTest = /\.(test|test-helper)\.ts$/.test(name);
  return { name, folder: LAYERS[layerOf(name)] ?? '', text, lines: text.split('\n'), isTest };
});

function imports(source: Source): string[] {
  return [...source.text.matchAll(/^(?:import|export)[^;]*?from '([^']+)'/gms)].map(
    (match) => match[1] as string,
  );
}

/** Code without comments and strings, so that words in prose are not taken for names. */
function codeOnly(text: string): string {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/\/\/.*$/gm, '')
    .replace(/'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\.)*`/g, "''");
}

function withoutStrings(line: string): string {
  return line.replace(/'(?:[^'\\]|\\.)*'|`[^`]*`?|"[^"]*"/g, "''");
}

/** The functions, methods and arrow functions that are too long, counted with their signatures. */
function longFunctions({ name, text }: Pick<Source, 'name' | 'text'>): string[] {
  const isLong = (part: string): boolean => part.split('\n').length - 1 > FUNCTION_LINES_MAX;
  if (!isLong(text)) return [];
  const within = (node: ESTree.Node | null): string[] => {
    if (node?.type === undefined || !isLong(text.slice(node.start, node.end))) return [];
    if (!/Function(Declaration|Expression)$/.test(node.type))
      return Object.values(node).flat().flatMap(within);
    return [`${name}:${text.slice(0, node.start).split('\n').length}`];
  };
  return within(parseAst(text, { lang: name.endsWith('.tsx') ? 'tsx' : 'ts' }));
}

/**
 * The import cycles among the parts of a folder, type imports included. `partOf` gives the part to
 * which a file belongs.
 */
function importCycles(folder: string, partOf = (name: string): string => name): string[] {
  const parts = new Map<string, Set<string>>();
  for (const source of sources.filter(({ name }) => isIn(name, [folder]))) {
    const part = partOf(source.name);
    const targets = imports(source).map((target) => partOf(posix.join(source.name, '..', target)));
    parts.set(part, new Set([...(parts.get(part) ?? []), ...targets.filter((to) => to !== part)]));
  }
  const visited = new Set<string>();
  const visit = (part: string, path: string[]): string[] => {
    if (path.includes(part)) return [[...path.slice(path.indexOf(part)), part].join(' → ')];
    if (visited.has(part)) return [];
    visited.add(part);
    return [...(parts.get(part) ?? [])].flatMap((target) => visit(target, [...path, part]));
  };
  return [...parts.keys()].flatMap((part) => visit(part, []));
}

describe('style', () => {
  it('finds the sources it is meant to judge', () => {
    expect(sources.length).toBeGreaterThan(20);
    const listed = [...Object.keys(IMPORTS), ...PURE, ...NODE_ALLOWED];
    expect(listed.filter((path) => !existsSync(join(SRC, path)))).toEqual([]);
  });

  it('imports only what the layout allows', () => {
    const wrong = sources
      .filter((source) => !source.isTest)
      .flatMap((source) =>
        imports(source)
          .filter((target) => target.startsWith('.'))
          .map((target) => posix.join(source.name, '..', target))
          .filter((target) => !mayImport(source.name, target))
          .map((target) => `${source.name} imports ${target}`),
      );
    expect(wrong).toEqual([]);
  });

  it('keeps test helpers from importing a higher layer', () => {
    expect(new Set(LAYERS)).toEqual(new Set(sources.map(({ folder }) => folder)));
    const wrong = sources
      .filter(({ name, isTest }) => isTest && !name.endsWith('.test.ts'))
      .flatMap((source) =>
        imports(source)
          .map((target) => posix.join(source.name, '..', target))
          .filter((target) => layerOf(target) > layerOf(source.name))
          .map((target) => `${source.name} imports ${target}`),
      );
    expect(wrong).toEqual([]);
  });

  it('names each test helper *.test-helper.ts, and gives helpers no folder of their own', () => {
    const wrong = sources.filter(
      (source) =>
        /\/(testing|tests?|(test-)?helpers)\//.test(source.name) ||
        (!source.isTest && imports(source).includes('vitest')),
    );
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it.each(LAYERS)('has no import cycle in %s', (folder) => {
    expect(importCycles(folder)).toEqual([]);
  });

  it.each(['server/cluster', 'server/runtime'])('has no loop among the folders of %s', (folder) => {
    // A file beside the folders is a part of its own, and so is a test or a helper.
    const partOf = (name: string): string =>
      /\.test(-helper)?\.ts$/.test(name) ? name : name.split('/').slice(0, 3).join('/');
    expect(importCycles(folder, partOf)).toEqual([]);
  });

  it('keeps node: modules at the edges', () => {
    const wrong = sources
      .filter((source) => !source.isTest)
      .filter((source) => imports(source).some((target) => target.startsWith('node:')))
      .filter((source) => !isIn(source.name, NODE_ALLOWED));
    expect(wrong.map((source) => source.name)).toEqual([]);
  });

  it('imports only named exports of node: modules', () => {
    // The program is one CommonJS file. A namespace import there becomes an object of getters for
    // all its users, and writeSync alone is called for each reply.
    const whole = /^import (\*|\w+ from|\w+,).*'node:/m;
    const offenders = sources.filter(({ text, isTest }) => !isTest && whole.test(text));
    expect(offenders.map(({ name }) => name)).toEqual([]);
  });

  it('imports its own modules at the top of a file', () => {
    // With one import() of a module, the bundler makes that one and all it needs functions that run
    // on demand. Their constants are variables then, and writes took 5 to 11 % more CPU time.
    // entry/http.ts and entry/problems.ts are separate bundles, and the console runs in a browser.
    const dynamic = /(?<!typeof )\bimport\(\s*'\.(?!\/http\.ts'|[./]*entry\/problems\.ts')/;
    const offenders = sources.filter(
      ({ text, isTest, folder }) => !isTest && folder !== 'console' && dynamic.test(text),
    );
    expect(offenders.map(({ name }) => name)).toEqual([]);
  });

  it('keeps the catalogue of problems out of the program that a server loads', () => {
    const texts = /problems\/(catalogue\.ts|entries\/)|entry\/problems\.ts/;
    const importers = sources.filter((s) => !s.isTest && imports(s).some((to) => texts.test(to)));
    expect(importers.map(({ name }) => name)).toEqual(['entry/problems.ts']);
  });

  it('keeps packages out of the cores and the client, except for hashes', () => {
    // A browser has no MD5, and its SHA-1 is asynchronous and needs HTTPS.
    const allowed = /^(\.|node:|@noble\/hashes\/)/;
    const wrong = sources
      .filter((source) => !source.isTest && isIn(source.name, [...CORES, 'client']))
      .filter((source) => imports(source).some((target) => !allowed.test(target)));
    expect(wrong.map((source) => source.name)).toEqual([]);
  });

  it('keeps clocks, randomness, timers and promises out of the pure folders', () => {
    const wrong = sources
      .filter((source) => isIn(source.name, PURE) && !source.isTest)
      .filter((source) => BANNED_IN_PURE.test(codeOnly(source.text)));
    expect(wrong.map((source) => source.name)).toEqual([]);
  });

  it('leaves the periodic work of a server to its scheduler', () => {
    const isServer = /^(?!cli\/|client\/|console\/|image\/|sim\/|testing\/)/;
    const periodic = /[cC]lock\.every\(|setInterval\(|monitorEventLoopDelay/;
    const starters = sources.filter(
      ({ name, text, isTest }) => !isTest && isServer.test(name) && periodic.test(codeOnly(text)),
    );
    // These implement the clock, the disk and the network, below the scheduler.
    const platform = ['clock', 'lock/lock-lease', 'threads/thread-handle'];
    // Each HTTP client has its own keepalives, which end with it.
    const keepalives = ['server/admin/http/api/watch.ts', 'server/admin/http/session.ts'];
    const allowed = [...keepalives, ...platform.map((name) => `common/io/node/${name}.ts`)];
    expect(starters.map(({ name }) => name).sort()).toEqual(allowed.sort());
  });

  it('has one way to replace a file on a Disk, and one for everything else', () => {
    const writes = /\brename(Sync)?\(|(?<!\.)\b(writeFile(Sync)?|createWriteStream)\(/;
    const writers = sources.filter(({ text, isTest }) => !isTest && writes.test(codeOnly(text)));
    const replacers = ['server/storage/files', 'common/io/node/files/replace-file'];
    const disks = [
      'common/io/disk',
      'common/io/memory/disk',
      'common/io/node/disk',
      'server/storage/deleted-files/guarded-disk',
      'server/storage/space/reclaimer',
      'testing/disk',
    ];
    // These move a file that is complete and durable already.
    const movers = [
      'cli/migration/debian/move-directory',
      'server/datadir/set-aside',
      'server/datadir/zookeeper/install',
      'server/runtime/hand-back/record',
      'server/storage/recovery/loss',
      'server/storage/snapshots/snapshots',
      'server/storage/directory/zookeeper-fence',
    ];
    // Their files are new, and only the running process needs them.
    const scratch = [
      'cli/backup/restore-source',
      'cli/znodes/edit',
      'common/io/node/lock/lock-lease',
    ];
    const allowed = [replacers, disks, movers, scratch].flat().map((name) => `${name}.ts`);
    expect(writers.map(({ name }) => name).sort()).toEqual(allowed.sort());
  });

  it('keeps lines and functions short', () => {
    const wide = sources.flatMap((source) =>
      source.lines.flatMap((line, i) =>
        // A string that people read stays in one piece, so that it can be searched for.
        withoutStrings(line).length > COLUMNS_MAX ? [`${source.name}:${i + 1}`] : [],
      ),
    );
    expect(wide).toEqual([]);
    expect(sources.filter((source) => !source.isTest).flatMap(longFunctions)).toEqual([]);
  });

  it.each([
    'function f(\na: number,\n): void {BODY}',
    'const f = async (\na: number,\n) => {BODY};',
    'class A { f<T>(\na: T,\n) {BODY} }',
  ])('measures the length of %j', (shape) => {
    const withBody = (lines: number): string[] =>
      longFunctions({ name: 'a.ts', text: shape.replace('BODY', '\n'.repeat(lines)) });
    expect(withBody(FUNCTION_LINES_MAX - 2)).toEqual([]);
    expect(withBody(FUNCTION_LINES_MAX - 1)).toEqual(['a.ts:1']);
  });

  it('declares one variable on each line', () => {
    const tuple = /\b(const|let) \[[^=;]*,[^=;]*\] = \[([^;[\]]|\[[^;[\]]*\])*\];/;
    const wrong = sources.filter(({ text, isTest }) => !isTest && tuple.test(codeOnly(text)));
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('leaves nothing half done', () => {
    const words = /\b(TODO|FIXME|XXX|HACK)\b|\b(it|test|describe)\.(only|skip|todo)\(/;
    const printing = /\bconsole\.log\b/;
    const wrong = sources.filter(
      (source) => words.test(source.text) || (!source.isTest && printing.test(source.text)),
    );
    expect(wrong.map((source) => source.name)).toEqual([]);
  });

  it('has no file that nothing imports', () => {
    const roots =
      /^(cli\/(main|launch|znodes-main|zkserver-status)|entry\/.*|sim\/(bugs\/)?main|(console|image)\/main)\.tsx?$/;
    const targets = new Set(
      sources.flatMap((source) =>
        [...source.text.matchAll(/(?:from|import\()\s*'(\.[^']+)'/g)].map((match) =>
          posix.join(source.name, '..', match[1] as string),
        ),
      ),
    );
    const dead = sources.filter(
      (source) => !source.isTest && !roots.test(source.name) && !targets.has(source.name),
    );
    expect(dead.map((source) => source.name)).toEqual([]);
  });
});
