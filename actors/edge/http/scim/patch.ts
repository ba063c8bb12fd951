/** Applies PATCH operations (RFC 7644 §3.5.2) to a copy of a resource, and selects the attributes of a response (§3.9). */
import { isDeepStrictEqual } from 'node:util';
import type { Attributes, ResourceType } from '../../../directory/scim/protocol.ts';
import { invalidPath, invalidSyntax, invalidValue, noTarget, tooMany } from './codes.ts';
import { type Filter, matches, type Names, type Path, parsePath } from './filter.ts';
import {
  checkAttribute,
  checkAttributes,
  checkValue,
  type Definition,
  isObject,
  isSameName,
  keyIn,
  listOf,
  partOf,
  roots,
  valueIn,
} from './schema.ts';

const operationsMax = 1_000;
/** Values that one request may visit, as `costOf` counts them. It bounds many operations on a large group. */
const visitsMax = 2_000_000;
/** The server sets these. Okta sends them back in PUT and PATCH. */
const ignoredNames = ['id', 'meta', 'schemas', 'groups'];

interface Edit {
  readonly op: 'add' | 'replace' | 'remove';
  visit(count: number): void;
}

interface Operation {
  readonly op: Edit['op'];
  readonly path: Path;
  readonly value: unknown;
}

const costOf = (value: unknown): number => (JSON.stringify(value) ?? '').length / 32;

function newBudget(): Edit['visit'] {
  let visits = 0;
  return (count) => {
    visits += count;
    if (visits > visitsMax) throw tooMany('The request needs too much work.', 'send fewer operations at once.');
  };
}

/** Returns the attributes of the body of a POST or PUT. */
export function attributesOf(type: ResourceType, body: Attributes): Attributes {
  const attributes: Attributes = {};
  editAll({ op: 'replace', visit: newBudget() }, type, attributes, body);
  return checkAttributes(type, attributes);
}

export function patched(type: ResourceType, before: Attributes, body: Attributes): Attributes {
  const given = valueIn(body, 'Operations');
  const operations = Array.isArray(given) ? joined(given.map(operationOf)) : [];
  if (operations.length === 0 || operations.length > operationsMax)
    throw invalidSyntax(`Operations must be a list of 1 to ${operationsMax} operations.`);
  const attributes = structuredClone(before);
  const visit = newBudget();
  for (const { op, path, value } of operations) editPath({ op, visit }, type, attributes, path, value);
  return checkAttributes(type, attributes);
}

function operationOf(given: unknown): Operation {
  const [word, text, value] = ['op', 'path', 'value'].map((name) => valueIn(given, name));
  const op = typeof word === 'string' ? word.toLowerCase() : '';
  if (op !== 'add' && op !== 'replace' && op !== 'remove') throw invalidSyntax('op must be add, replace or remove.');
  if (op !== 'remove' && value === undefined) throw invalidValue(`The operation ${op} needs a value.`);
  if ((text ?? '') === '') return { op, path: { names: [] }, value };
  if (typeof text !== 'string') throw invalidPath('The path must be a string.');
  return { op, path: parsePath(text), value };
}

/** Returns the members that an operation adds or removes, or null if it does something else. */
function namedMembers({ op, path: { names, filter, part }, value }: Operation): unknown[] | null {
  if (op === 'replace' || part !== undefined || !isSameName(names.join('.'), 'members')) return null;
  if (filter === undefined) return Array.isArray(value) ? [...value] : null;
  const isById = op === 'remove' && filter.op === 'eq' && isSameName(filter.names.join('.'), 'value');
  return isById ? [{ value: String(filter.value) }] : null;
}

/** Providers send an operation for each member. Joined, a run of them reads a large group once, and counts as one. */
function joined(operations: readonly Operation[]): Operation[] {
  const result: Operation[] = [];
  let run: unknown[] | null = null;
  for (const operation of operations) {
    const members = namedMembers(operation);
    if (members !== null && run !== null && result.at(-1)?.op === operation.op) {
      for (const member of members) run.push(member);
      continue;
    }
    run = members;
    result.push(run === null ? operation : { op: operation.op, path: { names: ['members'] }, value: run });
  }
  return result;
}

/** Entra ID uses paths such as `name.givenName` as the keys of the value. */
function editAll(edit: Edit, type: ResourceType, attributes: Attributes, value: unknown): void {
  if (edit.op === 'remove') throw noTarget('The operation remove needs a path.');
  if (!isObject(value)) throw invalidValue('An operation without a path needs an object as its value.');
  for (const [key, each] of Object.entries(value)) {
    const isExtension = /^urn:[\w:.-]+$/i.test(key) && isObject(each) && !/:(?:User|Group)(?::|$)/i.test(key);
    editPath(edit, type, attributes, isExtension ? { names: [key] } : parsePath(key), each);
  }
}

function editPath(edit: Edit, type: ResourceType, attributes: Attributes, path: Path, value: unknown): void {
  const [first] = path.names;
  if (first === undefined) editAll(edit, type, attributes, value);
  else if (!ignoredNames.includes(first.toLowerCase())) editIn(edit, roots[type], attributes, path, value);
}

function editIn(edit: Edit, outer: Definition | undefined, parent: Attributes, path: Path, value: unknown): void {
  const [name = '', ...rest] = path.names;
  const definition = partOf(outer, name);
  const key = definition?.name ?? keyIn(parent, name);
  const current = valueIn(parent, key);
  edit.visit(10 * Object.keys(parent).length + costOf(current) + costOf(value));
  if (rest.length > 0) {
    if (current === undefined && edit.op === 'remove') return;
    const inner = current ?? (definition?.multiValued ? [{}] : {});
    parent[key] = inner;
    for (const each of listOf(inner)) {
      if (!isObject(each)) throw invalidPath(`${key} has no sub-attributes.`);
      editIn(edit, definition, each, { ...path, names: rest }, value);
    }
  } else if (path.filter !== undefined) {
    parent[key] = editSelected(edit, definition, listOf(current), { ...path, filter: path.filter }, value);
  } else if (edit.op === 'remove') {
    // Entra ID names the members to remove in the value. The RFC would remove them all.
    const isByValue = Array.isArray(current) && value !== undefined && value !== null;
    const unwanted = new Set(isByValue ? listOf(checkAttribute(definition, value)).map(identityOf) : []);
    parent[key] = isByValue ? current.filter((each) => !unwanted.has(identityOf(each))) : undefined;
  } else if (isObject(current) && isObject(value)) {
    merge(edit, definition, current, value);
  } else {
    const given = checkAttribute(definition, value);
    const isAppended = edit.op === 'add' && Array.isArray(current);
    parent[key] = isAppended ? appended(edit, current, listOf(given)) : given;
  }
}

function merge(edit: Edit, definition: Definition | undefined, target: Attributes, value: Attributes): void {
  // This validates the names.
  checkValue(definition, value);
  for (const [name, each] of Object.entries(value)) editIn(edit, definition, target, { names: [name] }, each);
}

function identityOf(element: unknown): string {
  const value = valueIn(element, 'value');
  return typeof value === 'string' ? value.toLowerCase() : JSON.stringify(element);
}

function appended(edit: Edit, current: readonly unknown[], added: readonly unknown[]): unknown[] {
  const known = Map.groupBy(current, identityOf);
  const fresh = added.filter((each) => {
    const similar = known.get(identityOf(each)) ?? [];
    edit.visit(10 * similar.length);
    return !similar.some((other) => isDeepStrictEqual(other, each));
  });
  return withOnePrimary([...current, ...fresh], fresh);
}

/** RFC 7644 §3.5.2: a new primary value takes the flag from the others. */
function withOnePrimary(all: unknown[], changed: readonly unknown[]): unknown[] {
  const isPrimary = (each: unknown): each is Attributes => valueIn(each, 'primary') === true;
  const primary = changed.findLast(isPrimary);
  if (primary === undefined) return all;
  return all.map((each) => (each !== primary && isPrimary(each) ? { ...each, primary: false } : each));
}

function editSelected(
  edit: Edit,
  definition: Definition | undefined,
  current: readonly unknown[],
  { filter, part }: Path & { readonly filter: Filter },
  value: unknown,
): unknown[] {
  edit.visit(costOf(current) * Math.ceil(JSON.stringify(filter).length / 100));
  const all = [...current];
  const selected = all.filter(isObject).filter((each) => matches(filter, each));
  if (part === undefined && (edit.op === 'remove' || value === null)) {
    const unwanted = new Set<unknown>(selected);
    return all.filter((each) => !unwanted.has(each));
  }
  if (selected.length === 0 && edit.op !== 'remove' && value !== null) {
    // Entra ID sets emails[type eq "work"].value whether or not the user has such a value.
    const created = checkValue(definition, impliedBy(filter));
    if (!isObject(created)) throw invalidPath('The attribute has no sub-attributes.');
    selected.push(created);
    all.push(created);
  }
  const parts = part === undefined ? listOf(value)[0] : { [part]: value };
  if (!isObject(parts)) throw invalidValue('The value for a path that ends with a filter must be an object.');
  for (const each of selected) merge(edit, definition, each, parts);
  return withOnePrimary(all, selected);
}

function impliedBy(filter: Filter): Attributes {
  if (filter.op === 'and') return { ...impliedBy(filter.left), ...impliedBy(filter.right) };
  if (filter.op === 'eq' && filter.names.length === 1 && !isSameName(filter.names[0]!, 'value'))
    return { [filter.names[0]!]: filter.value };
  throw noTarget('No value matches the filter of the path.');
}

/** Keeps only the named attributes, or all but those. */
export function selectedFrom(value: unknown, paths: readonly Names[], keeps: boolean): unknown {
  if (paths.some((names) => names.length === 0)) return keeps ? value : undefined;
  if (paths.length === 0 || typeof value !== 'object' || value === null) return keeps ? undefined : value;
  if (Array.isArray(value)) return value.flatMap((each) => selectedFrom(each, paths, keeps) ?? []);
  const parts = Object.entries(value).flatMap(([key, each]) => {
    const below = paths.filter(([name = '']) => isSameName(name, key)).map((names) => names.slice(1));
    const kept = selectedFrom(each, below, keeps);
    return kept === undefined ? [] : [[key, kept]];
  });
  return parts.length === 0 ? undefined : Object.fromEntries(parts);
}
