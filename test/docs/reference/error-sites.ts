/**
 * Finds every place in the product that creates an error, and reads its message from the syntax tree. Error codes have no table.
 *
 * A value that is known only at run time becomes a placeholder, such as `<node>`.
 */
import { productFiles, type Repository, type SourceFile } from '../../tidy/repository.ts';
import { type Node, nodesOf } from '../../tidy/syntax.ts';

export interface ErrorSite {
  readonly code: string;
  /** Null for a rejected connection between nodes, which has no such flag. */
  readonly transient: boolean | null;
  readonly problem: string;
  readonly fix: string;
}

const transientByConstructor = new Map<string, boolean | null>([
  ['refused', false],
  ['tryLater', true],
  ['refusal', null],
]);

/** @param options `isEmbedded` selects the wording of a library node, where a message depends on `isStandalone()` */
export function errorSites(repository: Repository, { isEmbedded = false }: { isEmbedded?: boolean } = {}): ErrorSite[] {
  return productFiles(repository).flatMap((file) => {
    const reader = new MessageReader(file, isEmbedded);
    return nodesOf(file).flatMap((node) => reader.sitesAt(node));
  });
}

class MessageReader {
  readonly #nodes: readonly Node[];
  readonly #isEmbedded: boolean;

  constructor(file: SourceFile, isEmbedded: boolean) {
    this.#isEmbedded = isEmbedded;
    this.#nodes = nodesOf(file);
  }

  sitesAt(node: Node): ErrorSite[] {
    if (node.type === 'CallExpression' && node.callee.type === 'Identifier') {
      const transient = transientByConstructor.get(node.callee.name);
      const [code, message] = node.arguments;
      return transient === undefined || message === undefined ? [] : this.#sites(code, transient, message);
    }
    if (node.type === 'NewExpression' && node.callee.type === 'Identifier' && node.callee.name === 'ActorError') {
      const [code, message, options] = node.arguments;
      const flag = options && fieldOf(options, 'transient');
      return message === undefined ? [] : this.#sites(code, flag?.type === 'Literal' && flag.value === true, message);
    }
    const [code, flag] = [fieldOf(node, 'code'), fieldOf(node, 'transient')];
    if (code === undefined || node.type !== 'ObjectExpression') return [];
    const message = fieldOf(node, 'text') ?? fieldOf(node, 'problem') ?? node.properties.map(explainedBy).find(Boolean);
    if (message === undefined) return [];
    const transient = flag?.type === 'Literal' ? flag.value === true : null;
    return this.#sites(code, transient, fieldOf(node, 'fix') === undefined ? message : node);
  }

  #sites(code: Node | undefined, transient: boolean | null, message: Node): ErrorSite[] {
    const codes = code === undefined ? [] : this.#alternatives(code).map(stringOf);
    return codes
      .filter((each) => /^[a-z]\w*$/.test(each))
      .flatMap((each) => this.#messages(message).map((texts) => ({ code: each, transient, ...texts })));
  }

  #messages(message: Node): Pick<ErrorSite, 'problem' | 'fix'>[] {
    return this.#alternatives(message).flatMap((each) => {
      const [problem, fix] = [fieldOf(each, 'problem') ?? fieldOf(each, 'text') ?? each, fieldOf(each, 'fix')];
      const fixes = fix === undefined ? [] : this.#alternatives(fix).map((choice) => this.#text(choice));
      return this.#alternatives(problem).map((choice, index) => ({
        problem: this.#text(choice),
        fix: fixes[index] ?? fixes[0] ?? '',
      }));
    });
  }

  /** Follows constants, and returns both branches of a condition. */
  #alternatives(node: Node): Node[] {
    const value = this.#resolve(node);
    if (value.type !== 'ConditionalExpression') return [value];
    return [value.consequent, value.alternate].flatMap((branch) => this.#alternatives(branch));
  }

  /** Returns the text that a constant was initialised with, if one of that name is in scope. */
  #resolve(node: Node): Node {
    if (node.type === 'ParenthesizedExpression') return this.#resolve(node.expression);
    if (node.type === 'ConditionalExpression' && this.#isEmbedded) {
      const { test, consequent, alternate } = node;
      if (asksStandalone(test)) return this.#resolve(alternate);
      if (test.type === 'UnaryExpression' && asksStandalone(test.argument)) return this.#resolve(consequent);
    }
    if (node.type !== 'Identifier') return node;
    const scopes = this.#nodes.filter(({ start, end }) => start <= node.start && node.end <= end).reverse();
    const isNamed = (each: Node): boolean => each.type === 'Identifier' && each.name === node.name;
    for (const scope of scopes) {
      if ('params' in scope && Array.isArray(scope.params) && scope.params.some(isNamed)) return node;
      if (scope.type !== 'Program' && scope.type !== 'BlockStatement') continue;
      const constants = scope.body
        .map((statement) => (statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement))
        .flatMap((each) => (each?.type === 'VariableDeclaration' && each.kind === 'const' ? each.declarations : []));
      const value = constants.find(({ id }) => isNamed(id))?.init;
      if (value) return isText(value) ? this.#resolve(value) : node;
    }
    return node;
  }

  #text(given: Node): string {
    const node = this.#resolve(given);
    if (node.type === 'Literal') return String(node.value);
    if (node.type === 'TemplateLiteral') {
      const values = node.expressions.map((expression) => this.#text(expression));
      return node.quasis.map(({ value }, index) => `${value.cooked}${values[index] ?? ''}`).join('');
    }
    if (node.type === 'BinaryExpression' && isText(node)) return this.#text(node.left) + this.#text(node.right);
    if (node.type === 'ConditionalExpression') {
      // An optional part is left out. Of two wordings, the second is usually the general one.
      const [first, second] = [this.#text(node.consequent), this.#text(node.alternate)];
      return first === '' ? '' : second;
    }
    return `<${placeholderOf(node)}>`;
  }
}

function fieldOf(node: Node, name: string): Node | undefined {
  if (node.type !== 'ObjectExpression') return undefined;
  for (const each of node.properties) {
    if (each.type === 'Property' && each.key.type === 'Identifier' && each.key.name === name) return each.value;
  }
  return undefined;
}

/** Returns the argument of `...explained(message)`. */
function explainedBy(property: Node): Node | undefined {
  if (property.type !== 'SpreadElement' || property.argument.type !== 'CallExpression') return undefined;
  const { callee, arguments: given } = property.argument;
  return callee.type === 'Identifier' && callee.name === 'explained' ? given[0] : undefined;
}

const asksStandalone = (node: Node): boolean =>
  node.type === 'CallExpression' && node.callee.type === 'Identifier' && node.callee.name === 'isStandalone';

const stringOf = (node: Node): string => (node.type === 'Literal' && typeof node.value === 'string' ? node.value : '');

function isText(node: Node): boolean {
  if (node.type === 'BinaryExpression') return node.operator === '+' && (isText(node.left) || isText(node.right));
  if (node.type === 'ConditionalExpression') return isText(node.consequent) || isText(node.alternate);
  if (node.type === 'ObjectExpression') return fieldOf(node, 'problem') !== undefined;
  return node.type === 'TemplateLiteral' || (node.type === 'Literal' && typeof node.value !== 'object');
}

const formattingMethods = new Set(['join', 'slice', 'map', 'toFixed', 'toString', 'toISOString', 'toLocaleString']);

/** Names a run-time value after the variable or field that it comes from. */
function placeholderOf(node: Node | undefined): string {
  switch (node?.type) {
    case 'Identifier':
      return node.name;
    case 'MemberExpression':
      return placeholderOf(node.computed ? node.object : node.property);
    case 'CallExpression': {
      const { callee } = node;
      const isMethod = callee.type === 'MemberExpression' && formattingMethods.has(placeholderOf(callee.property));
      return placeholderOf(isMethod ? callee.object : (node.arguments[0] ?? callee));
    }
    case 'NewExpression':
      return placeholderOf(node.arguments[0]);
    case 'LogicalExpression':
    case 'BinaryExpression':
      return placeholderOf(node.left);
    case 'ChainExpression':
    case 'ParenthesizedExpression':
    case 'TSNonNullExpression':
      return placeholderOf(node.expression);
    default:
      return 'value';
  }
}
