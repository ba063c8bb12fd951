/**
 * Renders a parsed template with JSON data.
 *
 * Values are inserted once and never parsed as templates. Only the data's own properties are visible. Work and output are
 * bounded, because nested loops and partials can multiply a small request.
 */
import {
  badTemplateData,
  type Block,
  excerpt,
  type Expression,
  nestingMax,
  type Node,
  type Program,
} from './syntax.ts';

/** What one request may still use. The entries of a bulk request share it, because they are in memory together. */
export interface RenderBudget {
  steps: number;
  characters: number;
}

export const newRenderBudget = (): RenderBudget => ({ steps: 2_000_000, characters: 32_000_000 });

interface Scope {
  readonly context: unknown;
  readonly parent: Scope | null;
  /** Block parameters, and the loop variables with their `@`. */
  readonly names: ReadonlyMap<string, unknown> | null;
}

/**
 * @param escape applied to each value in double braces
 * @throws {OperationError} `badTemplateData`
 */
export function renderProgram(
  program: Program,
  data: object,
  escape: (text: string) => string,
  budget: RenderBudget,
): string {
  const renderer = new Renderer(program, escape, budget);
  renderer.run(program.nodes, { context: data, parent: null, names: new Map([['@root', data]]) }, 0);
  return renderer.output;
}

class Renderer {
  output = '';
  readonly #program: Program;
  readonly #escape: (text: string) => string;
  readonly #budget: RenderBudget;

  constructor(program: Program, escape: (text: string) => string, budget: RenderBudget) {
    this.#program = program;
    this.#escape = escape;
    this.#budget = budget;
  }

  run(nodes: readonly Node[], scope: Scope, depth: number): void {
    this.#spend(nodes.length + 1);
    if (depth > 2 * nestingMax) {
      throw badTemplateData("The template's partials are nested too deeply.", 'make sure that their recursion ends.');
    }
    for (const node of nodes) {
      if (node.type === 'text') this.#write(node.text);
      else if (node.type === 'block') this.#block(node, scope, depth + 1);
      else if (node.type === 'value') {
        const text = textOf(this.#evaluate(node.expression, scope), node.expression);
        this.#write(node.isRaw ? text : this.#escape(text));
      } else {
        const inner = node.context && { context: this.#evaluate(node.context, scope), parent: scope, names: null };
        this.run(this.#program.partials.get(node.name)!, inner ?? scope, depth + 1);
      }
    }
  }

  #block(block: Block, scope: Scope, depth: number): void {
    const { helper, body, otherwise, parameters } = block;
    const value = this.#evaluate(block.argument, scope);
    const isList = Array.isArray(value);
    const isTrue = isList ? value.length > 0 : Boolean(value);
    if (helper === 'each' || (helper === 'section' && isList)) this.#loop(block, value, scope, depth);
    else if (helper === 'unless') this.run(isTrue ? otherwise : body, scope, depth);
    else if (!isTrue && (helper === 'if' || value !== 0)) this.run(otherwise, scope, depth);
    else if (helper === 'if' || (helper === 'section' && value === true)) this.run(body, scope, depth);
    else this.run(body, { context: value, parent: scope, names: bind(parameters, [value]) }, depth);
  }

  #loop({ body, otherwise, parameters }: Block, value: unknown, scope: Scope, depth: number): void {
    const keys = Array.isArray(value) ? [...value.keys()] : isObject(value) ? Object.keys(value) : [];
    // Nested loops each hold their keys before the first iteration ends, so the keys are charged in advance.
    this.#spend(keys.length);
    if (keys.length === 0) this.run(otherwise, scope, depth);
    for (const [index, key] of keys.entries()) {
      const item = (value as Readonly<Record<string, unknown>>)[key];
      const names = bind(parameters, [item, key]).set('@key', key).set('@index', index);
      names.set('@first', index === 0).set('@last', index === keys.length - 1);
      this.run(body, { context: item, parent: scope, names }, depth);
    }
  }

  /** Returns undefined if the data has no such value. */
  #evaluate(expression: Expression, scope: Scope): unknown {
    this.#spend(1);
    if (expression.type === 'literal') return expression.value;
    if (expression.type === 'lookup') {
      const key = this.#evaluate(expression.key, scope);
      const target = this.#evaluate(expression.target, scope);
      return typeof key === 'string' || typeof key === 'number' ? propertyOf(target, String(key)) : undefined;
    }
    const { up, isAnchored, isVariable, segments } = expression;
    this.#spend(up + segments.length);
    let start: Scope | null = scope;
    for (let level = 0; level < up; level++) start = start?.parent ?? null;
    if (isAnchored && !isVariable) return segments.reduce(propertyOf, start?.context);
    const first = `${isVariable ? '@' : ''}${segments[0] ?? ''}`;
    for (let at = start; at !== null; at = at.parent) {
      this.#spend(1);
      if (at.names?.has(first) === true) return segments.slice(1).reduce(propertyOf, at.names.get(first));
    }
    // As in Mustache, a name that the current context lacks is looked up in the enclosing ones.
    for (let at = isVariable ? null : start; at !== null; at = at.parent) {
      if (propertyOf(at.context, first) !== undefined) return segments.reduce(propertyOf, at.context);
    }
    return undefined;
  }

  #spend(steps: number): void {
    this.#budget.steps -= steps;
    if (this.#budget.steps < 0) {
      throw badTemplateData(
        'The template takes too many steps to render.',
        'use shorter lists, fewer nested loops or fewer bulk entries.',
      );
    }
  }

  #write(text: string): void {
    this.#budget.characters -= text.length;
    if (this.#budget.characters < 0) {
      throw badTemplateData(
        'The rendered template is too large.',
        'use shorter values, shorter lists or fewer bulk entries.',
      );
    }
    this.output += text;
  }
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

const propertyOf = (value: unknown, name: string): unknown =>
  isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;

const bind = (parameters: readonly string[], values: readonly unknown[]): Map<string, unknown> =>
  new Map(parameters.slice(0, values.length).map((name, index) => [name, values[index]]));

const isScalar = (value: unknown): value is string | number | boolean =>
  typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';

function textOf(value: unknown, { source }: Expression): string {
  if (value === null) return '';
  if (isScalar(value)) return String(value);
  if (Array.isArray(value) && value.every(isScalar)) return value.join(',');
  const name = excerpt(source);
  if (value === undefined) {
    throw badTemplateData(
      `Attribute '${name}' is not present in the rendering data.`,
      `add it to the template data, or put its use inside {{#if ${name}}}.`,
    );
  }
  throw badTemplateData(`Attribute '${name}' is an object, not text.`, 'name one of its fields, or use {{#each}}.');
}
