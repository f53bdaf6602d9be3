// Finds the mutants of a source file, and rewrites the file so that each can be switched on at run
// time. A mutant changes the value of one expression, which is still evaluated, or drops a call.

import { parseAst } from 'rolldown/parseAst';

const BOUNDARIES = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' };
const COMPARISONS = new Set([...Object.keys(BOUNDARIES), '===', '!==']);
/** The operand that makes each operation do nothing. */
const NEUTRAL = {
  '+': '0',
  '-': '0',
  '+=': '0',
  '-=': '0',
  '*': '1',
  '/': '1',
  'Math.min': 'Infinity',
  'Math.max': '-Infinity',
};

/** Returns the new text, which calls `switches.mjs`, and the mutants, numbered from `firstId`. */
export function instrument({ path, label, functions, matching, dropsCalls }, text, firstId) {
  const mutants = [];
  const textOf = (node) => text.slice(node.start, node.end).replace(/\s+/g, ' ');

  /** A name has no line number, so that it outlasts edits elsewhere in the file. */
  function add(scope, node, change) {
    const base = `${label} ${scope}: ${change}`;
    const earlier = mutants.filter((mutant) => mutant.base === base).length;
    const name = earlier === 0 ? base : `${base} (${earlier + 1})`;
    const line = text.slice(0, node.start).split('\n').length;
    const id = firstId + mutants.length;
    mutants.push({ id, base, name, path, scope, line });
    return id;
  }

  function rewrite(node, parent, outerScope, outerName) {
    // No test can notice a weaker assertion, because assertions hold.
    if (isAssertion(node)) return text.slice(node.start, node.end);
    const name = outerName ?? (node.type === 'VariableDeclarator' ? node.id.name : undefined);
    const scope = outerScope ?? scopeOf(node, name);
    let code = '';
    let at = node.start;
    const parts = new Map();
    for (const child of childrenOf(node)) {
      if (child.start < at) continue;
      parts.set(child, rewrite(child, node, scope, name));
      code += text.slice(at, child.start) + parts.get(child);
      at = child.end;
    }
    code += text.slice(at, node.end);
    // Constants are computed once, before any mutant is switched on.
    if (scope === null || functions?.includes(scope) === false) return code;
    if (matching?.test(textOf(node)) === false) return code;
    if (dropsCalls && isCallStatement(node)) {
      const id = add(scope, node, `${textOf(node.expression).slice(0, 80).trim()} → not called`);
      return `{ if ($replace(${id}, true, false)) ${code} }`;
    }
    if (node.type === 'BinaryExpression' && node.operator in BOUNDARIES) {
      const { left, operator, right } = node;
      const id = add(scope, node, `${textOf(node)} → ${BOUNDARIES[operator]}`);
      code = `$compare(${id}, ${parts.get(left)}, '${operator}', ${parts.get(right)})`;
    }
    for (const value of truthValues(node, parent)) {
      code = `$replace(${add(scope, node, `${textOf(node)} → ${value}`)}, ${code}, ${value})`;
    }
    const operation = operationOn(node, parent, textOf);
    if (operation === undefined) return code;
    const id = add(scope, node, `${textOf(parent)} → without ${textOf(node)}`);
    return `$replace(${id}, ${code}, ${NEUTRAL[operation]})`;
  }

  return { code: rewrite(parseAst(text, { lang: 'ts' }), null, null), mutants };
}

function childrenOf(node) {
  // The text between a template's expressions has no position of its own without the delimiters.
  const isChild = (value) => typeof value?.type === 'string' && value.type !== 'TemplateElement';
  return Object.values(node)
    .flat()
    .filter(isChild)
    .sort((a, b) => a.start - b.start || b.end - a.end);
}

function isAssertion(node) {
  if (node.type === 'IfStatement') return node.test.name === 'CHECKS';
  if (node.type === 'ExpressionStatement') return isAssertion(node.expression);
  return node.type === 'CallExpression' && node.callee.name === 'assert';
}

/** A call whose result is not used, such as a check that throws, or a sync. */
function isCallStatement({ type, expression }) {
  if (type !== 'ExpressionStatement') return false;
  let call = expression.type === 'AwaitExpression' ? expression.argument : expression;
  if (call.type === 'ChainExpression') call = call.expression;
  return call.type === 'CallExpression' && call.callee.type !== 'Super';
}

/** A function in a module's constant, such as a table of handlers, has that constant's name. */
function scopeOf({ type, id, key }, constant = 'module') {
  if (type.endsWith('FunctionExpression')) return constant;
  if (type === 'FunctionDeclaration') return id.name;
  return type === 'MethodDefinition' || type === 'PropertyDefinition' ? key.name : null;
}

function isLogical({ type, operator }) {
  return type === 'LogicalExpression' && operator !== '??';
}

/** Each operand of `&&` and `||` is dropped in turn, and a whole condition is made constant. */
function truthValues(node, parent) {
  if (isLogical(parent)) {
    const isPartOfChain = isLogical(node) && node.operator === parent.operator;
    return isPartOfChain ? [] : [parent.operator === '&&'];
  }
  // The other value is the same as dropping every operand.
  if (isLogical(node)) return [node.operator === '||'];
  const isComparison = node.type === 'BinaryExpression' && COMPARISONS.has(node.operator);
  return isComparison || (parent.test === node && parent.type !== 'SwitchCase')
    ? [true, false]
    : [];
}

/** The arithmetic operation from which `node` can be dropped, if any. */
function operationOn(node, parent, textOf) {
  const { type, operator, left, right } = parent;
  if (type === 'CallExpression') {
    const callee = textOf(parent.callee);
    return node !== parent.callee && Object.hasOwn(NEUTRAL, callee) ? callee : undefined;
  }
  if (!Object.hasOwn(NEUTRAL, operator) || type === 'UnaryExpression') return undefined;
  if (/^['`]/.test(textOf(left))) return undefined;
  const isLeftConstant = (operator === '*' || operator === '+') && /^[\dA-Z_]+$/.test(textOf(left));
  return node === (isLeftConstant ? left : right) ? operator : undefined;
}
