import { readdirSync, readFileSync } from 'node:fs';
import { parseAst } from 'rolldown/parseAst';
import { withSlashes } from '../../common/base/platform.test-helper.ts';

const SRC = new URL('../../', import.meta.url);
/** Tests, and code that does not write the server's log. */
const SKIPPED = /\.(test|test-helper|fuzz)\.ts$|(^|\/)testing\/|^(sim|console|client)\//;

/** The parts of an ESTree node that are read here. */
interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name?: string;
  readonly value?: unknown;
  readonly id?: Node;
  readonly init?: Node | null;
  readonly callee?: Node;
  readonly object?: Node;
  readonly left?: Node;
  readonly right?: Node;
  readonly consequent?: Node;
  readonly alternate?: Node;
  readonly arguments?: Node[];
  readonly params?: Node[];
  readonly properties?: Node[];
  readonly expressions?: Node[];
  readonly quasis?: { readonly value: { readonly raw: string } }[];
}

/** A message that the source logs as a warning or an error. */
export interface Logged {
  readonly file: string;
  /** Null if the file does not define the message as a constant text. */
  readonly message: string | null;
  readonly expression: string;
}

function* nodesIn(value: unknown): Generator<Node> {
  if (typeof value !== 'object' || value === null) return;
  if ('type' in value) yield value as Node;
  for (const child of Object.values(value)) yield* nodesIn(child);
}

/** The declaration of a name that is in scope at `use`. A parameter has none. */
function declarationOf(use: Node, nodes: readonly Node[]): Node | undefined {
  const scopes = nodes.filter(({ start, end }) => start <= use.start && use.end <= end);
  for (const scope of scopes.reverse()) {
    if (scope.params?.some(({ name }) => name === use.name)) return undefined;
    if (scope.type !== 'BlockStatement' && scope.type !== 'Program') continue;
    const statements = (scope as Node & { body: Node[] }).body;
    const own = statements.flatMap((statement) => {
      const { declaration = statement } = statement as Node & { declaration?: Node | null };
      return (declaration as { declarations?: Node[] } | null)?.declarations ?? [];
    });
    const found = own.find(({ id }) => id?.name === use.name);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The texts that an expression can have. Null stands for one that is not constant. */
function textsOf(node: Node | null | undefined, nodes: readonly Node[]): (string | null)[] {
  const of = (part: Node | null | undefined) => textsOf(part, nodes);
  switch (node?.type) {
    case 'Literal':
      return typeof node.value === 'string' ? [node.value] : [];
    case 'Identifier':
      return of(declarationOf(node, nodes)?.init);
    case 'ConditionalExpression':
      return [...of(node.consequent), ...of(node.alternate)];
    case 'BinaryExpression':
      return of(node.left).flatMap((a) => of(node.right).map((b) => a && b && a + b));
    case 'TemplateLiteral': {
      const values = node.expressions?.map((part) => of(part)[0] ?? null) ?? [];
      const parts = node.quasis?.map(({ value }, i) => value.raw + (values[i] ?? '')) ?? [];
      return [values.includes(null) ? null : parts.join('')];
    }
    case 'MemberExpression':
      return of(node.object);
    case 'ObjectExpression':
      return node.properties?.flatMap(({ value }) => of(value as Node)) ?? [];
    default:
      return [null];
  }
}

/** The argument with the message, if the call can log a warning or an error. */
function messageArgument(call: Node, textOf: (node?: Node) => string): Node | undefined {
  const callee = textOf(call.callee);
  const [first, ...rest] = call.arguments ?? [];
  if (/(?<!^this)\.(warn|error)$|logger\[.*\]$/is.test(callee)) return rest[0];
  if (!/\blog/.test(callee) || !/^'(warn|error)'$/.test(textOf(first))) return undefined;
  return rest.find((one) => one.type !== 'ObjectExpression' && textOf(one) !== 'fields');
}

export function loggedIn(file: string, text: string): Logged[] {
  if (!/\.(warn|error)\(|'(warn|error)'|logger\[/i.test(text)) return [];
  const nodes = [...nodesIn(parseAst(text, { lang: 'ts' }))];
  const textOf = (node?: Node): string => (node ? text.slice(node.start, node.end) : '');
  return nodes
    .filter(({ type }) => type === 'CallExpression')
    .flatMap((call) => messageArgument(call, textOf) ?? [])
    .flatMap((argument) =>
      textsOf(argument, nodes).map((message) => ({ file, message, expression: textOf(argument) })),
    );
}

/** The server's source files, with their texts. */
export function serverSources(): { file: string; text: string }[] {
  return readdirSync(SRC, { recursive: true, encoding: 'utf8' })
    .map(withSlashes)
    .filter(
      (file) => file.endsWith('.ts') && !SKIPPED.test(file) && !file.startsWith('server/problems/'),
    )
    .map((file) => ({ file, text: readFileSync(new URL(file, SRC), 'utf8') }));
}
