/**
 * Named rows of one kind of resource, with a quota and paging by name.
 *
 *     [prefix, name]   the resource
 *     ['n', prefix]    the number of such rows
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { type OperationError, refused } from '../../../runtime/base/errors.ts';
import type { Page, PageRequest } from './protocol.ts';

export interface Noun {
  /** With a capital, such as `Configuration set`. */
  readonly singular: string;
  readonly plural: string;
  /** The SES operation that lists them. */
  readonly listedBy: string;
}

export const resourceExists = ({ singular }: Noun, name: string): OperationError =>
  refused('sesAlreadyExists', {
    problem: `${singular} ${name} already exists.`,
    fix: 'choose another name, or change the existing one.',
  });

export const noSuchResource = ({ singular, listedBy }: Noun, name: string): OperationError =>
  refused('sesNotFound', {
    problem: `${singular} ${name} does not exist.`,
    fix: `create it, or find its name with ${listedBy}.`,
  });

export const tooManyResources = ({ plural }: Noun, countMax: number): OperationError =>
  refused('sesLimitExceeded', {
    problem: `The limit of ${countMax} ${plural} is reached.`,
    fix: 'delete one that is no longer used.',
  });

const resourceKey = (prefix: string, name: string): readonly string[] => [prefix, name];
const countKey = (prefix: string): readonly string[] => ['n', prefix];

export class Collection<Row> {
  readonly #prefix: string;
  readonly #noun: Noun;
  readonly #countMax: number;

  constructor(prefix: string, noun: Noun, countMax: number) {
    this.#prefix = prefix;
    this.#noun = noun;
    this.#countMax = countMax;
  }

  find(view: View, name: string): Row | undefined {
    return view.get<Row>(resourceKey(this.#prefix, name));
  }

  /** @throws {OperationError} `sesNotFound` */
  get(view: View, name: string): Row {
    const row = this.find(view, name);
    if (row === undefined) throw noSuchResource(this.#noun, name);
    return row;
  }

  /** @throws {OperationError} `sesAlreadyExists`, `sesLimitExceeded` */
  create(turn: Turn, name: string, row: Row): void {
    if (this.find(turn, name) !== undefined) throw resourceExists(this.#noun, name);
    const count = this.#count(turn);
    if (count >= this.#countMax) throw tooManyResources(this.#noun, this.#countMax);
    turn.put(countKey(this.#prefix), count + 1);
    turn.put(resourceKey(this.#prefix, name), row);
  }

  /** @throws {OperationError} `sesNotFound` */
  update(turn: Turn, name: string, change: (row: Row) => Row): void {
    turn.put(resourceKey(this.#prefix, name), change(this.get(turn, name)));
  }

  /** @throws {OperationError} `sesNotFound` */
  delete(turn: Turn, name: string): void {
    this.get(turn, name);
    turn.delete(resourceKey(this.#prefix, name));
    const count = this.#count(turn) - 1;
    if (count > 0) turn.put(countKey(this.#prefix), count);
    else turn.delete(countKey(this.#prefix));
  }

  page<Item>(view: View, { after, limit }: PageRequest, itemOf: (name: string, row: Row) => Item): Page<Item> {
    const from = after === null ? {} : { from: resourceKey(this.#prefix, after) };
    const rows = view.range<Row>({ prefix: [this.#prefix], ...from, limit: limit + 1 });
    const names = rows.map(({ key }) => String(key[1]));
    return {
      items: rows.slice(0, limit).map(({ value }, index) => itemOf(names[index]!, value)),
      next: rows.length > limit ? names[limit - 1]! : null,
    };
  }

  #count(view: View): number {
    return view.get<number>(countKey(this.#prefix)) ?? 0;
  }
}
