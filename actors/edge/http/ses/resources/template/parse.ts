/** Parses one part of a template into a tree. A template is data: nothing in it is compiled to code or evaluated. */
import { TagReader } from './expressions.ts';
import {
  badTemplate,
  type Block,
  blockHelpers,
  excerpt,
  nestingMax,
  type Node,
  type Program,
  TemplateSyntaxError,
} from './syntax.ts';
import { type Tag, tokenize, type Tokens } from './tokens.ts';

/**
 * @param part names the part in an error, such as `Html`
 * @throws {OperationError} `badTemplate`
 */
export function parseTemplate(source: string, part: string): Program {
  try {
    return new Parser(tokenize(source)).program();
  } catch (error) {
    if (!(error instanceof TemplateSyntaxError)) throw error;
    const line = source.slice(0, error.offset).split('\n').length;
    throw badTemplate(
      `Line ${line} of the template's ${part} is invalid: ${error.message}.`,
      'correct the tag, or write \\{{ for literal braces.',
    );
  }
}

class Parser {
  readonly #tokens: Tokens;
  readonly #partials = new Map<string, readonly Node[]>();
  readonly #partialUses: { readonly name: string; readonly reader: TagReader }[] = [];
  #index = 0;

  constructor(tokens: Tokens) {
    this.#tokens = tokens;
  }

  program(): Program {
    const { nodes, stop } = this.#sequence(0);
    if (stop !== null) {
      const tag = stop.kind === 'else' ? 'else' : `/${excerpt(stop.content)}`;
      throw new TemplateSyntaxError(`{{${tag}}} is outside a block`, stop.offset);
    }
    const unknown = this.#partialUses.find(({ name }) => !this.#partials.has(name));
    if (unknown !== undefined) throw unknown.reader.error('names a partial that this part does not define');
    return { nodes, partials: this.#partials };
  }

  /** Reads up to the next `else` or closing tag of this level, or to the end. */
  #sequence(depth: number): { nodes: Node[]; stop: Tag | null } {
    const nodes: Node[] = [];
    for (;;) {
      const text = this.#tokens.texts[this.#index]!;
      if (text !== '') nodes.push({ type: 'text', text });
      const tag = this.#tokens.tags[this.#index++] ?? null;
      if (tag === null || tag.kind === 'else' || tag.kind === 'close') return { nodes, stop: tag };
      const node = tag.kind === 'comment' ? null : this.#node(tag, depth);
      if (node !== null) nodes.push(node);
    }
  }

  #node(tag: Tag, depth: number): Node | null {
    const reader = new TagReader(tag.content, tag.offset);
    if (tag.kind === 'value' || tag.kind === 'raw') {
      const expression = reader.call();
      reader.end();
      return { type: 'value', expression, isRaw: tag.kind === 'raw' };
    }
    if (tag.kind === 'partial') {
      const name = reader.name();
      const context = reader.next === undefined ? null : reader.argument();
      reader.end();
      this.#partialUses.push({ name, reader });
      return { type: 'partial', name, context };
    }
    if (depth >= nestingMax) throw reader.error('is nested too deeply');
    if (tag.kind === 'inline') {
      const name = reader.name();
      reader.end();
      const { nodes, stop } = this.#sequence(depth + 1);
      requireClose(reader, stop, 'inline');
      this.#partials.set(name, nodes);
      return null;
    }
    const block = this.#block(reader, reader.next ?? '', depth + 1);
    return tag.kind === 'openInverse' ? { ...block, body: block.otherwise, otherwise: block.body } : block;
  }

  /** @param closedBy the name in the closing tag, which a chain of `else if` shares with its first block */
  #block(reader: TagReader, closedBy: string, depth: number): Block {
    if (depth > nestingMax) throw reader.error('is nested too deeply');
    const helper = blockHelpers.find((known) => known === reader.next) ?? 'section';
    if (helper !== 'section') reader.take();
    const head = { type: 'block', helper, argument: reader.argument(), parameters: reader.parameters() } as const;
    reader.end();
    const { nodes: body, stop } = this.#sequence(depth);
    if (stop?.kind === 'else' && stop.content !== '') {
      const chained = this.#block(new TagReader(stop.content, stop.offset), closedBy, depth + 1);
      return { ...head, body, otherwise: [chained] };
    }
    const rest = stop?.kind === 'else' ? this.#sequence(depth) : { nodes: [], stop };
    requireClose(reader, rest.stop, closedBy);
    return { ...head, body, otherwise: rest.nodes };
  }
}

function requireClose(opener: TagReader, stop: Tag | null, name: string): void {
  if (stop?.kind !== 'close' || stop.content !== name) throw opener.error(`is not closed by {{/${excerpt(name)}}}`);
}
