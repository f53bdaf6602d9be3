// Reads exports and their public members from TypeScript source. The bundles cannot tell: they
// have no types, no fields on prototypes, and no difference between public and private.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseAst } from 'rolldown/parseAst';

const modules = new Map();

/** A module's `locals` and `exports`: maps from a name to a function that finds its declaration. */
export function moduleAt(file) {
  if (modules.has(file)) return modules.get(file);
  const scope = { locals: new Map(), exports: new Map() };
  modules.set(file, scope);
  for (const statement of parseAst(readFileSync(file, 'utf8'), { lang: 'ts' }).body) {
    addLinks(scope, statement, file);
    const declaration = statement.declaration ?? statement;
    for (const node of declaration.declarations ?? [declaration]) {
      if (node.id?.name === undefined) continue;
      const find = () => ({ node, scope });
      scope.locals.set(node.id.name, find);
      if (statement.declaration) scope.exports.set(node.id.name, find);
    }
  }
  return scope;
}

function addLinks(scope, { type, source, specifiers = [] }, file) {
  const origin = () => {
    if (!source) return scope.locals;
    if (!source.value.endsWith('.ts')) return new Map();
    return moduleAt(join(dirname(file), source.value)).exports;
  };
  if (type === 'ExportAllDeclaration') {
    for (const [name, find] of origin())
      if (!scope.exports.has(name)) scope.exports.set(name, find);
  }
  for (const { local, imported, exported } of specifiers) {
    if (imported) scope.locals.set(local.name, () => origin().get(imported.name)?.());
    if (exported) scope.exports.set(exported.name, () => origin().get(local.name)?.());
  }
}

/** How many arguments a function requires and accepts; `{}` for any other node. */
function arity(node) {
  const params = node?.params?.map((param) => param.parameter ?? param);
  if (params === undefined) return {};
  const isOptional = ({ optional, type }) => optional || /AssignmentPattern|RestElement/.test(type);
  return { min: params.filter((param) => !isOptional(param)).length, max: params.length };
}

function membersOf(declaration) {
  if (declaration === undefined) return [];
  const { node, scope } = declaration;
  const parents = [node.superClass, ...(node.extends ?? []).map(({ expression }) => expression)];
  const members = parents.flatMap((parent) => membersOf(scope.locals.get(parent?.name)?.()));
  for (const member of node.body?.body ?? node.typeAnnotation?.members ?? []) {
    const { key, kind, accessibility } = member;
    if (!key || key.type === 'PrivateIdentifier' || (accessibility ?? 'public') !== 'public')
      continue;
    const name = key.property ? `[Symbol.${key.property.name}]` : (key.name ?? key.value);
    const isCallable = kind === 'method' || kind === 'constructor';
    members.push([
      `${member.static ? '.' : '#'}${name}`,
      isCallable ? arity(member.value ?? member) : {},
    ]);
  }
  return members;
}

/** `[name, arity]` for each export of `file`, and for each `Export#member` and `Export.static`. */
export function declarationsOf(file) {
  return [...moduleAt(file).exports].flatMap(([name, find]) => {
    const declaration = find();
    const members = membersOf(declaration).map(([member, value]) => [name + member, value]);
    return [[name, arity(declaration?.node)], ...members];
  });
}
