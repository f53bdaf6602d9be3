import { readdirSync, readFileSync } from 'node:fs';
import { parseAst } from 'rolldown/parseAst';
import { expect, it } from 'vitest';
import { withSlashes } from '../../src/common/base/platform.test-helper.ts';

// Follows calls within one file only, because following others needs the type checker.

const SRC = new URL('../../src/', import.meta.url);
const SKIPPED = /\.(test|test-helper|checks)\.ts$|^sim\//;
const GETTER = /\bget \w+\(/;
const MUTATORS = /^(add|delete|clear|set|push|pop|shift|unshift|splice|fill|sort|reverse|next)$/;

/** They fill a cache or a scratch buffer, which no caller can observe. */
const CACHES = [
  'Connection.tenant',
  'PeerAddressBook.derived',
  'PeerAddressBook.trustedMembership',
  'OutputQueue.writer',
  'OwnedPartitions.held',
  'SessionTable.digest',
  'Subscription.isDenied',
  'Tree.digestHigh',
  'Tree.digestLow',
];
/**
 * Released behaviour of the recipes. A local copy warns once if it is read while it does not follow
 * the server. Once `isHeld` has been false, it stays false and the signal has fired.
 */
const RELEASED = ['Cluster.leader', 'LiveMap.readable', 'SessionGuard.isSafe', 'SessionGuard.loss'];

// biome-ignore lint/suspicious/noExplicitAny: an ESTree node of any type
type Node = any;

function nodesIn(root: Node, skips: (node: Node, parent: Node) => boolean = () => false): Node[] {
  const nodes = [root];
  for (const node of nodes) {
    for (const value of Object.values(node)) {
      if (typeof value !== 'object') continue;
      for (const child of Array.isArray(value) ? value : [value])
        if (child?.type !== undefined && !skips(child, node)) nodes.push(child);
    }
  }
  return nodes;
}

/** A function that is returned or stored does not run when the getter does. */
const isDeferred = (node: Node, parent: Node): boolean =>
  /Function/.test(node.type) && !/^(CallExpression|VariableDeclarator)$/.test(parent.type);

const isNew = (node: Node): boolean => /^(Array|Object|New|Call)Expression$/.test(node?.type);
const rootOf = (node: Node): Node => {
  const inner = node.object ?? node.expression;
  return inner === undefined ? node : rootOf(inner);
};
const calleeOf = (node: Node): Node =>
  node.type === 'ChainExpression' ? node.expression.callee : node.callee;

/** Whether a function, or one that it calls, writes to something that it has not created. */
function hasEffect(body: Node, functions: Map<string, Node>, seen = new Set([body])): boolean {
  const nodes = nodesIn(body, isDeferred);
  const variables = nodes.filter(({ type }) => type === 'VariableDeclarator');
  const declared = (name: string): Node => variables.find(({ id }) => id.name === name);
  const isOwn = (object: Node): boolean =>
    isNew(rootOf(object)) || isNew(declared(rootOf(object).name ?? '')?.init);
  const isLocal = (target: Node): boolean =>
    target.type === 'Identifier' ? declared(target.name) !== undefined : isOwn(target);
  return nodes.some((node) => {
    if (node.type === 'AssignmentExpression') return !isLocal(node.left);
    if (node.type === 'UpdateExpression' || node.operator === 'delete')
      return !isLocal(node.argument);
    // A call whose result is dropped is there for its effect.
    if (node.type === 'ExpressionStatement') {
      const callee = calleeOf(node.expression);
      return callee?.object !== undefined && !isOwn(callee.object);
    }
    if (node.type !== 'CallExpression') return false;
    const { object, property, name } = node.callee;
    if (object && MUTATORS.test(property.name) && !isOwn(object)) return true;
    const called = functions.get(object?.type === 'ThisExpression' ? `.${property.name}` : name);
    if (called === undefined || seen.has(called)) return false;
    return hasEffect(called, functions, seen.add(called));
  });
}

function gettersWithEffects(text: string): string[] {
  const statements = parseAst(text, { lang: 'ts' }).body.map((one: Node) => one.declaration ?? one);
  const hasGetter = ({ start, end }: Node): boolean => GETTER.test(text.slice(start, end));
  const outside = statements.filter(({ type, body }) => type === 'FunctionDeclaration' && body);
  return statements.flatMap((statement: Node) => {
    const members: Node[] = statement.type === 'ClassDeclaration' ? statement.body.body : [];
    const methods = members.filter(({ kind, value }) => kind === 'method' && value.body);
    const functions = new Map<string, Node>([
      ...outside.map(({ id, body }) => [id.name, body]),
      ...methods.map(({ key, value }) => [`.${key.name}`, value.body]),
    ]);
    if (!hasGetter(statement)) return [];
    // Most methods are long and have no getter inside.
    return nodesIn(statement, (node) => node.kind === 'method' && !hasGetter(node))
      .filter(({ kind, value }) => kind === 'get' && value?.body)
      .filter(({ value }) => hasEffect(value.body, functions))
      .map(({ key }) => `${statement.id?.name}.${key.name}`);
  });
}

it('no getter has a side effect that a caller could observe', () => {
  const found = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
    .map(withSlashes)
    .filter((name) => name.endsWith('.ts') && !SKIPPED.test(name))
    .map((name) => readFileSync(new URL(name, SRC), 'utf8'))
    .filter((text) => GETTER.test(text))
    .flatMap(gettersWithEffects);
  expect(found.toSorted()).toEqual([...CACHES, ...RELEASED].toSorted());
});

it.each([
  ['this.at = 0;', true],
  ['return this.items[this.at++];', true],
  ['return this.items.pop();', true],
  ['const { log } = this; log?.flush();', true],
  ['return this.review();', true],
  ['return this.items.map((one) => (one.isSeen = true));', true],
  ['let sum = 0; for (const one of this.items) sum += one; return sum;', false],
  ['const all = [...this.items]; all.push(1); return all.sort();', false],
  ['return () => this.review();', false],
])('the check of `%s` finds an effect: %s', (body, isFound) => {
  const text = `class A { get b() { ${body} } review() { return (this.plan = 1); } }`;
  expect(gettersWithEffects(text)).toEqual(isFound ? ['A.b'] : []);
});
