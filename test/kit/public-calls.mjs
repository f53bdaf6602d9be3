// Every function, constructor and method that the package exports, with the options that its type
// declares. Tests of a rule for all calls take their list from here, so a new call is covered.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { moduleAt } from '../release/declarations.mjs';

const fromRoot = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** The source file of each entry point, such as `quoll/testing`. */
function entryPoints() {
  const { exports } = JSON.parse(readFileSync(fromRoot('package.json'), 'utf8'));
  return Object.entries(exports)
    .filter(([, target]) => target.types !== undefined)
    .map(([path, { types }]) => ({
      entry: `quoll${path.slice(1)}`,
      file: fromRoot(types.import.replace(/^.*\/(src\/.*)\.d\.ts$/, '$1.ts')),
    }));
}

/** The names of the fields of a type. It throws for a form that it does not know. */
function fieldsOf(node, scope) {
  const inner = (part) => fieldsOf(part, scope);
  if (node.type === 'TSUndefinedKeyword') return [];
  if (node.types) return node.types.flatMap(inner);
  if (node.members) return node.members.map(({ key }) => key.name);
  if (node.type === 'TSTypeAliasDeclaration') return inner(node.typeAnnotation);
  if (node.type === 'TSInterfaceDeclaration')
    return [...(node.extends ?? []).flatMap(inner), ...node.body.body.map(({ key }) => key.name)];
  const { name } = node.typeName ?? node.expression;
  const [base, keys] = node.typeArguments?.params ?? [];
  if (name === 'Given' || name === 'Partial') return inner(base);
  if (name === 'Omit' || name === 'Pick') {
    const listed = (keys.types ?? [keys]).map(({ literal }) => literal.value);
    return inner(base).filter((field) => listed.includes(field) === (name === 'Pick'));
  }
  const declaration = scope.locals.get(name)();
  return fieldsOf(declaration.node, declaration.scope);
}

/** `options` is null for a call that takes none. */
function signatureOf({ params }, scope) {
  const parameters = params.map((param) => param.left ?? param);
  const typeOf = (parameter) => parameter.typeAnnotation?.typeAnnotation;
  const index = parameters.findIndex(
    (one) => one.name === 'options' || /.Options$/.test(typeOf(one)?.typeName?.name ?? ''),
  );
  const options = index < 0 ? null : [...new Set(fieldsOf(typeOf(parameters[index]), scope))];
  const names = parameters.map(({ name }, i) => (i === index ? 'options' : name));
  return { parameters: names, options };
}

/** The public methods of a class or an interface, inherited ones included. */
function methodsOf(declaration) {
  if (declaration === undefined) return new Map();
  const { node, scope } = declaration;
  const parents = [node.superClass, ...(node.extends ?? []).map(({ expression }) => expression)];
  const methods = new Map(
    parents.flatMap((one) => [...methodsOf(scope.locals.get(one?.name)?.())]),
  );
  for (const member of node.body?.body ?? []) {
    const { key, kind, accessibility = 'public' } = member;
    if (kind !== 'method' && kind !== 'constructor') continue;
    if (key.type !== 'Identifier' || member.static || (accessibility ?? 'public') !== 'public')
      continue;
    // Errors pass their options to `Error`.
    if (kind === 'constructor' && node.id.name.endsWith('Error')) continue;
    methods.set(key.name, signatureOf(member.value ?? member, scope));
  }
  return methods;
}

/** `method` is null for a function. `name` is `connect` or `Mutex.acquire`, for example. */
export const PUBLIC_CALLS = entryPoints().flatMap(({ entry, file }) =>
  [...moduleAt(file).exports].flatMap(([owner, find]) => {
    const declaration = find();
    const calls =
      declaration?.node.type === 'FunctionDeclaration'
        ? [[null, signatureOf(declaration.node, declaration.scope)]]
        : [...methodsOf(declaration)];
    return calls.map(([method, signature]) => {
      const name = method === null ? owner : `${owner}.${method}`;
      return { entry, owner, method, name, ...signature };
    });
  }),
);

/** The calls that have a parameter of this name. */
export function callsTaking(parameter) {
  return PUBLIC_CALLS.filter(({ parameters }) => parameters.includes(parameter));
}
