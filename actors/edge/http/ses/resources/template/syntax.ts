/** The syntax tree of a template, and the errors of parsing and rendering. */
import { type OperationError, refused } from '../../../../../../runtime/base/errors.ts';

export type Expression =
  | { readonly type: 'literal'; readonly source: string; readonly value: unknown }
  | {
      readonly type: 'path';
      readonly source: string;
      /** The number of leading `../`. */
      readonly up: number;
      /** True if it starts with `this`, `./` or `../`, so that enclosing contexts are not searched. */
      readonly isAnchored: boolean;
      /** True for `@index` and the like. */
      readonly isVariable: boolean;
      readonly segments: readonly string[];
    }
  | { readonly type: 'lookup'; readonly source: string; readonly target: Expression; readonly key: Expression };

export const blockHelpers = ['if', 'unless', 'each', 'with'] as const;

export interface Block {
  readonly type: 'block';
  /** `section` is the Mustache form, `{{#name}}`. */
  readonly helper: (typeof blockHelpers)[number] | 'section';
  readonly argument: Expression;
  /** The names in `as |item index|`. */
  readonly parameters: readonly string[];
  readonly body: readonly Node[];
  readonly otherwise: readonly Node[];
}

export type Node =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'value'; readonly expression: Expression; readonly isRaw: boolean }
  | { readonly type: 'partial'; readonly name: string; readonly context: Expression | null }
  | Block;

export interface Program {
  readonly nodes: readonly Node[];
  readonly partials: ReadonlyMap<string, readonly Node[]>;
}

/** Of blocks, partials and parentheses. It bounds the recursion of the parser and the renderer. */
export const nestingMax = 64;

/** Thrown inside the parser. `parse.ts` adds the part and the line. */
export class TemplateSyntaxError extends Error {
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(message);
    this.offset = offset;
  }
}

export const excerpt = (text: string): string => (text.length > 60 ? `${text.slice(0, 60).toWellFormed()}...` : text);

export const badTemplate = (problem: string, fix: string): OperationError => refused('badTemplate', { problem, fix });

export const badTemplateData = (problem: string, fix: string): OperationError =>
  refused('badTemplateData', { problem, fix });
