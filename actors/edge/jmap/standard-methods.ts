/** The arguments and the common steps of `/get`, `/changes`, `/set`, `/query` and `/queryChanges` (RFC 8620 §5). */
import { z } from 'zod';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { StateChange } from '../../user-data/mailbox/protocol.ts';
import {
  type Account,
  type Arguments,
  type Call,
  capability,
  hasTooManyEntries,
  idText,
  invalidArguments,
  JmapError,
  limits,
  pathLengthMax,
  resolveId,
  tooManyEntries,
} from './call.ts';

const isObject = (value: unknown): value is Arguments =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Unlike `z.record`, it keeps a key named `__proto__`. */
export const jsonObject = z.custom<Arguments>(isObject, 'Invalid input: expected an object');
export const objectsById = z.custom<Readonly<Record<string, Arguments>>>(
  (value) => isObject(value) && Object.values(value).every(isObject),
  'Invalid input: expected an object of objects',
);

export const getArguments = z.strictObject({
  accountId: idText,
  ids: z.array(idText).nullish(),
  properties: z.array(z.string()).nullish(),
});

export const changesArguments = z.strictObject({
  accountId: idText,
  sinceState: z.string(),
  maxChanges: z.int().positive().nullish(),
});

export const setArguments = z.strictObject({
  accountId: idText,
  ifInState: z.string().nullish(),
  create: objectsById.nullish(),
  update: objectsById.nullish(),
  destroy: z.array(idText).nullish(),
});

/** aerc names only the keyword when it sorts by one. */
const withSortProperty = (given: unknown): unknown =>
  isObject(given) && 'keyword' in given ? { property: 'hasKeyword', ...given } : given;

const comparator = z.looseObject({
  property: z.string(),
  isAscending: z.boolean().nullish(),
  collation: z.string().nullish(),
});

const listArguments = z.strictObject({
  accountId: idText,
  filter: jsonObject.nullish(),
  sort: z.array(z.preprocess(withSortProperty, comparator)).max(20).nullish(),
  calculateTotal: z.boolean().nullish(),
});

export const queryArguments = listArguments.extend({
  position: z.int().nullish(),
  anchor: idText.nullish(),
  anchorOffset: z.int().nullish(),
  limit: z.int().nonnegative().nullish(),
});

export const queryChangesArguments = listArguments.extend({
  sinceQueryState: z.string(),
  maxChanges: z.int().nonnegative().nullish(),
  upToId: idText.nullish(),
});

export const tooManyObjects = (max: number): JmapError =>
  new JmapError('requestTooLarge', `A call may name at most ${max} records. Split it into several calls.`);

/**
 * The most emails or threads that a call may name. aerc ignores the limits of the session: it reads all emails of the threads on its
 * screen in one call, and changes all marked ones in one. The webmail relies on the refusal to read only the end of a long thread.
 */
export const toleratedIdsMax = ({ using }: Call): number =>
  using.has(capability.webmail) ? limits.maxObjectsInGet : 10_000;

/** Returns the distinct ids with creation ids resolved, or null for all records. */
export function requestedIds(
  call: Call,
  ids: readonly string[] | null | undefined,
  max: number = limits.maxObjectsInGet,
): readonly string[] | null {
  if (ids == null) return null;
  if (ids.length > max) throw tooManyObjects(max);
  return [...new Set(ids.map((id) => resolveId(call, id)))];
}

/** Answers `/get` for a type whose records are all at hand. @param known the names of its properties */
export function getFrom<Item extends { readonly id: string }>(
  call: Call,
  args: Pick<z.output<typeof getArguments>, 'ids' | 'properties'>,
  known: readonly (keyof Item & string)[],
  records: readonly Item[],
  idsMax: number = limits.maxObjectsInGet,
): { readonly list: readonly object[]; readonly notFound: readonly string[] } {
  const unknown = args.properties?.find((name) => !(known as readonly string[]).includes(name));
  if (unknown !== undefined) throw invalidArguments(`Unknown property "${unknown.slice(0, 100)}".`);
  const names = [...new Set(['id', ...(args.properties ?? known)])] as (keyof Item)[];
  const byId = new Map(records.map((record) => [record.id, record]));
  const ids = requestedIds(call, args.ids, idsMax) ?? [...byId.keys()];
  const found = ids.flatMap((id) => byId.get(id) ?? []);
  return {
    list: found.map((record) => Object.fromEntries(names.map((name) => [name, record[name]]))),
    notFound: ids.filter((id) => !byId.has(id)),
  };
}

/** The outcome of each record of a `/set`, `/copy` or `/import`. */
export class SetResults {
  readonly created = new Map<string, object>();
  readonly updated = new Map<string, object | null>();
  readonly destroyed: string[] = [];
  readonly notCreated = new Map<string, JmapError>();
  readonly notUpdated = new Map<string, JmapError>();
  readonly notDestroyed = new Map<string, JmapError>();
  readonly #call: Call;
  #ifInState: string | null;
  #oldState: string | null = null;
  #newState: string | null = null;

  /** @throws {JmapError} `requestTooLarge` */
  constructor(
    call: Call,
    { ifInState, create, update, destroy }: Omit<z.output<typeof setArguments>, 'accountId'>,
    max: number = limits.maxObjectsInSet,
  ) {
    const count = Object.keys(create ?? {}).length + Object.keys(update ?? {}).length + (destroy?.length ?? 0);
    if (count > max) throw tooManyObjects(max);
    this.#call = call;
    this.#ifInState = ifInState ?? null;
  }

  /** The condition of the next command. It applies to the first command that succeeds. */
  get ifInState(): string | null {
    return this.#ifInState;
  }

  /** Records the states of a command. `oldState` becomes null if another client has made a change between two commands. */
  note({ oldState, newState }: StateChange): void {
    if (this.#newState === null) this.#oldState = oldState;
    else if (this.#newState !== oldState) this.#oldState = null;
    this.#newState = newState;
    this.#ifInState = null;
  }

  addCreated(creationId: string, record: { readonly id: string }): void {
    this.created.set(creationId, record);
    this.#call.createdIds.set(creationId, record.id);
  }

  /** Runs the step for one record, and stores its refusal in `failures`. */
  async attempt(failures: Map<string, JmapError>, id: string, step: () => Promise<void>): Promise<void> {
    await this.#call.pause();
    try {
      await step();
    } catch (error) {
      failures.set(id, setErrorOf(error));
    }
  }

  /** @param readState is called if no command has succeeded */
  async response(accountId: string, readState: () => Promise<string>) {
    if (this.#newState === null) {
      const state = await readState();
      requireState(this.#ifInState, state);
      this.note({ oldState: state, newState: state });
    }
    const orNull = (map: ReadonlyMap<string, unknown>): object | null =>
      map.size === 0 ? null : Object.fromEntries(map);
    return {
      accountId,
      oldState: this.#oldState,
      newState: this.#newState!,
      created: orNull(this.created),
      updated: orNull(this.updated),
      destroyed: this.destroyed.length === 0 ? null : this.destroyed,
      notCreated: orNull(this.notCreated),
      notUpdated: orNull(this.notUpdated),
      notDestroyed: orNull(this.notDestroyed),
    };
  }
}

/** @throws {JmapError} `stateMismatch` */
export function requireState(ifInState: string | null | undefined, state: string): void {
  if (ifInState != null && ifInState !== state)
    throw new JmapError('stateMismatch', 'The data has changed since that state. Fetch the changes, and try again.');
}

/** @throws {JmapError} `accountReadOnly` */
export function requireWritable({ isReadOnly }: Account): void {
  if (isReadOnly) throw new JmapError('accountReadOnly', 'This account is shared for reading only.');
}

/** For the types that only the owner of a mailbox has. @throws {JmapError} `accountNotSupportedByMethod` */
export async function ownAccount(call: Call, id: string): Promise<Account> {
  const account = await call.account(id);
  if (account.viewer === null) return account;
  throw new JmapError('accountNotSupportedByMethod', 'A shared account has only mailboxes, threads and emails.');
}

/** The type of SetError for each refusal of a mailbox, and the property that caused it. */
const setErrors: Readonly<Record<string, readonly [type: string, property?: string]>> = {
  noSuchEmail: ['notFound'],
  noSuchFolder: ['invalidProperties', 'mailboxIds'],
  noFolderLeft: ['invalidProperties', 'mailboxIds'],
  tooManyCopies: ['tooManyMailboxes'],
  badFlag: ['invalidProperties', 'keywords'],
  tooManyFlags: ['tooManyKeywords'],
  overQuota: ['overQuota'],
  tooManyMessages: ['overQuota'],
  tooManyRecords: ['overQuota'],
  recordTooLarge: ['tooLarge'],
};

export function setErrorFor({ code, text }: { readonly code: string; readonly text: string }): JmapError {
  const [type, property] = setErrors[code] ?? ['forbidden'];
  return new JmapError(type, text, property === undefined ? {} : { properties: [property] });
}

/** These end the entire call. */
const callErrors: readonly string[] = [
  'stateMismatch',
  'requestTooLarge',
  'serverUnavailable',
  'serverPartialFail',
  'noSuchMailbox',
  'credentialRevoked',
  'internal',
];

function setErrorOf(error: unknown): JmapError {
  if (error instanceof JmapError && !callErrors.includes(error.type)) return error;
  if (error instanceof OperationError && !error.transient && !callErrors.includes(error.code))
    return setErrorFor(error.data);
  throw error;
}

export const invalidPatch = (description: string): JmapError => new JmapError('invalidPatch', description);

/** Splits the keys of a PatchObject (RFC 8620 §5.3) into paths. @throws {JmapError} `invalidPatch`, `tooLarge` */
export function patchEntries(patch: Arguments): (readonly [path: readonly string[], value: unknown])[] {
  if (hasTooManyEntries(patch)) throw tooManyEntries('tooLarge', 'A patch');
  return Object.entries(patch).map(([pointer, value]) => {
    if (pointer.length > pathLengthMax) throw invalidPatch(`A path may have ${pathLengthMax} characters.`);
    const parts = pointer.split('/', 20);
    if (parts.some((_, at) => at > 0 && Object.hasOwn(patch, parts.slice(0, at).join('/'))))
      throw invalidPatch(`The patch changes both "${pointer.slice(0, 100)}" and a part that contains it.`);
    return [parts.map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~')), value];
  });
}

/** Returns a patched copy. Null removes a key, so the caller's schema supplies the default. @throws {JmapError} `invalidPatch` */
export function patched(record: object, patch: Arguments): Record<string, unknown> {
  const result = structuredClone(record) as Record<string, unknown>;
  for (const [path, value] of patchEntries(patch)) {
    let parent: unknown = result;
    for (const name of path.slice(0, -1))
      parent = isObject(parent) && Object.hasOwn(parent, name) ? parent[name] : null;
    if (!isObject(parent))
      throw invalidPatch(`The path "${path.join('/').slice(0, 100)}" does not lead into an object.`);
    if (value === null) Reflect.deleteProperty(parent, path.at(-1)!);
    else Object.defineProperty(parent, path.at(-1)!, { value, enumerable: true, writable: true, configurable: true });
  }
  return result;
}

export const filterLimits = { depth: 10, conditions: 100 } as const;

export type Filter<Condition> =
  | { readonly operator: 'AND' | 'OR' | 'NOT'; readonly filters: readonly Filter<Condition>[] }
  | { readonly operator: null; readonly condition: Condition };

/** @throws {JmapError} `unsupportedFilter` for an unknown property or beyond `filterLimits`, `invalidArguments` */
export function parseFilter<Schema extends z.ZodType>(schema: Schema, filter: unknown): Filter<z.output<Schema>> {
  let count = 0;
  const parse = (node: unknown, depth: number): Filter<z.output<Schema>> => {
    if (depth > filterLimits.depth || ++count > filterLimits.conditions) {
      const { depth: levels, conditions } = filterLimits;
      throw new JmapError('unsupportedFilter', `A filter may have ${levels} levels and ${conditions} conditions.`);
    }
    if (isObject(node) && Object.hasOwn(node, 'operator')) {
      const { operator, conditions } = node;
      if ((operator !== 'AND' && operator !== 'OR' && operator !== 'NOT') || !Array.isArray(conditions))
        throw invalidArguments('A filter operator needs "operator" (AND, OR or NOT) and a list of "conditions".');
      return { operator, filters: conditions.map((each) => parse(each, depth + 1)) };
    }
    if (hasTooManyEntries(node)) throw tooManyEntries('unsupportedFilter', 'A condition');
    const parsed = schema.safeParse(node);
    if (parsed.success) return { operator: null, condition: parsed.data };
    const { code, path, message } = parsed.error.issues[0]!;
    const text = `Invalid filter: ${[...path, message].join(': ').slice(0, 300)}.`;
    throw code === 'unrecognized_keys' ? new JmapError('unsupportedFilter', text) : invalidArguments(text);
  };
  return parse(filter ?? {}, 1);
}

export function matchesFilter<Condition>(filter: Filter<Condition>, test: (condition: Condition) => boolean): boolean {
  if (filter.operator === null) return test(filter.condition);
  const matches = (each: Filter<Condition>): boolean => matchesFilter(each, test);
  if (filter.operator === 'AND') return filter.filters.every(matches);
  return filter.filters.some(matches) === (filter.operator === 'OR');
}

/** The most ids in a page of results. It equals what one `/get` accepts, so that a back-reference to them always works. */
export const queryIdsMax = limits.maxObjectsInGet;

/** These take under 10 MB of JSON, which fits the response of the smallest node. */
const unpagedIdsMax = 250_000;

/** Returns the most ids that a `/query` returns. aerc and meli give no `limit`, and never ask for a second page. */
export function queryLimitOf({ isReferenced }: Call, limit: number | null | undefined): number {
  if (limit != null) return Math.min(limit, queryIdsMax);
  return isReferenced ? queryIdsMax : unpagedIdsMax;
}

/** Cuts the requested window out of the results. They must reach to its end. @throws {JmapError} `anchorNotFound` */
export function windowOf(
  call: Call,
  { position, anchor, anchorOffset, limit }: z.output<typeof queryArguments>,
  ids: readonly string[],
): { readonly position: number; readonly ids: readonly string[]; readonly limit?: number } {
  let start = position ?? 0;
  if (anchor != null) {
    const at = ids.indexOf(resolveId(call, anchor));
    if (at < 0) throw new JmapError('anchorNotFound', 'The anchor is not among the results.');
    start = at + (anchorOffset ?? 0);
  } else if (start < 0) start += ids.length;
  start = Math.max(0, start);
  const count = queryLimitOf(call, limit);
  return { position: start, ids: ids.slice(start, start + count), ...(count !== limit && { limit: count }) };
}

/**
 * Returns `removed` and `added` of `/queryChanges`: every changed record is removed, and added again where it is now.
 * @param ids the current results
 * @throws {JmapError} `tooManyChanges`
 */
export function queryChangesOf(
  ids: readonly string[],
  changes: Readonly<Record<'created' | 'updated' | 'destroyed', readonly string[]>>,
  maxChanges: number | null | undefined,
): { readonly removed: readonly string[]; readonly added: readonly { readonly id: string; readonly index: number }[] } {
  const removed = [...new Set([...changes.updated, ...changes.destroyed])];
  const changed = new Set([...changes.created, ...changes.updated]);
  const added = ids.flatMap((id, index) => (changed.has(id) ? [{ id, index }] : []));
  if (removed.length + added.length > (maxChanges ?? Infinity))
    throw new JmapError('tooManyChanges', `There are more than ${maxChanges} changes. Run the query again.`);
  return { removed, added };
}
