// Builds of the simulator with planted bugs. A new build spends most of its time in code that V8
// has not compiled yet, so the bugs share builds: a function that bugs edit gets one body for each
// of them, and a global variable selects the body. Only other edits, such as that of a constant,
// need another build.

import { readFileSync } from 'node:fs';
import { parseAst } from 'rolldown/parseAst';
import { bundle, withEdits } from './bundle-sim.mjs';

const FUNCTION = /^(FunctionDeclaration|FunctionExpression|ArrowFunctionExpression)$/;

/** Returns the `Load` of src/sim/bugs/planted-bug-search.ts. `sets` are the lists of edits that it will get. */
export function loaderOf(sets) {
  const keys = [...new Set(sets.map((edits) => JSON.stringify(edits)))];
  const sources = new Map();
  for (const [id, key] of keys.entries()) {
    const edits = JSON.parse(key);
    for (const file of new Set(edits.map((edit) => edit.file))) {
      if (!sources.has(file)) sources.set(file, new Source(readFileSync(`src/${file}`, 'utf8')));
      sources.get(file).offer(
        id,
        edits.filter((edit) => edit.file === file),
      );
    }
  }
  const builds = new Map();

  async function buildWith(fixed, name) {
    const switches = [...sources]
      .filter(([file]) => !fixed.some((edit) => edit.file === file))
      .map(([file, source]) => ({ file, find: source.text, replace: source.withSwitches() }));
    return import(await bundle('src/sim/bugs/build.ts', name, { edits: [...fixed, ...switches] }));
  }

  return async (edits) => {
    const id = keys.indexOf(JSON.stringify(edits));
    const fixed = edits.filter(({ file }) => !sources.get(file)?.canSwitchTo(id));
    const key = JSON.stringify(fixed);
    const name = `planted-${process.pid}-${builds.size}`;
    if (!builds.has(key)) builds.set(key, buildWith(fixed, name));
    const build = await builds.get(key);
    const selecting =
      (run) =>
      (...args) => {
        globalThis.plantedEdits = id;
        return run(...args);
      };
    return { runSeed: selecting(build.runSeed), runScenario: selecting(build.runScenario) };
  };
}

/** A source file, and the edited versions of it that differ only inside functions. */
export class Source {
  #parts;
  #versions = new Map();

  constructor(text) {
    this.text = text;
    this.#parts = partsOf(text);
  }

  offer(id, edits) {
    const { bodies, between } = partsOf(withEdits(this.text, edits));
    if (JSON.stringify(between) === JSON.stringify(this.#parts.between)) {
      this.#versions.set(id, bodies);
    }
  }

  canSwitchTo(id) {
    return this.#versions.has(id);
  }

  withSwitches() {
    const { bodies, between } = this.#parts;
    return between[0] + bodies.map((_, at) => this.#switched(at) + between[at + 1]).join('');
  }

  #switched(at) {
    const healthy = this.#parts.bodies[at];
    const planted = [...this.#versions].filter(([, bodies]) => bodies[at] !== healthy);
    if (planted.length === 0) return healthy;
    const cases = planted.map(
      ([id, bodies]) => `if (globalThis.plantedEdits === ${id}) ${bodies[at]} else `,
    );
    return `{ ${cases.join('')}${healthy} }`;
  }
}

/** The bodies of the outermost functions, each as a block, and the texts around them. */
function partsOf(text) {
  const bodies = [];
  const between = [];
  let end = 0;
  for (const body of bodiesIn(parseAst(text, { lang: 'ts', preserveParens: true }))) {
    const code = text.slice(body.start, body.end);
    bodies.push(body.type === 'BlockStatement' ? code : `{ return (${code}); }`);
    between.push(text.slice(end, body.start));
    end = body.end;
  }
  return { bodies, between: [...between, text.slice(end)] };
}

function bodiesIn(node) {
  if (node === null || typeof node !== 'object') return [];
  if (FUNCTION.test(node.type)) return [node.body];
  return Object.values(node)
    .flatMap(bodiesIn)
    .sort((a, b) => a.start - b.start);
}
