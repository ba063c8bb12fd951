/** Checks the definition of an actor kind, so that a mistake is reported before a node starts. */
import { isAsyncFunction, isGeneratorFunction } from 'node:util/types';
import { cutActors } from '../runtime/actor/cut/protocol.ts';
import { metadataKind } from '../runtime/actor/shard.ts';
import { tieringKind } from '../runtime/store/body-locations.ts';
import { asyncHandler, badDefinition, shown } from './codes.ts';
import { actorErrorOf } from './errors.ts';
import type { ActorKind, DefineActor } from './actor-types.ts';
import { isPlainObject } from './values.ts';

/** A new built-in kind must have a name that this does not match, such as one with a dot. */
const namePattern = /^[a-z][\w-]{0,63}$/i;
const builtInKinds: readonly string[] = [metadataKind, cutActors.kind, tieringKind];
const properties = ['name', 'commands', 'queries', 'notices', 'timer', 'rowVersion', 'upgradeRow'];
const handlerNameLengthMax = 64;

/** Defines a kind of actor. Throws an `ActorError` if the definition is invalid. */
export const defineActor: DefineActor = (definition) => {
  try {
    return checked(definition) as never;
  } catch (error) {
    throw actorErrorOf(error);
  }
};

/** Returns a frozen copy. */
function checked(kind: ActorKind): ActorKind {
  if (!isPlainObject(kind)) {
    throw badDefinition(`${shown(kind)} is not an actor kind.`, 'use defineActor({ name, commands, queries }).');
  }
  const { name, rowVersion = 1, timer, upgradeRow } = kind;
  if (typeof name !== 'string' || !namePattern.test(name)) {
    const fix = 'use 1 to 64 letters, digits, "_" and "-", starting with a letter.';
    throw badDefinition(`Invalid name of an actor kind: ${shown(name)}.`, fix);
  }
  if (builtInKinds.includes(name)) throw badDefinition(`The actor kind "${name}" is built in.`, 'use another name.');
  const unknown = Object.keys(kind).find((property) => !properties.includes(property));
  if (unknown !== undefined) {
    throw badDefinition(`"${name}" has the unknown property ${shown(unknown)}.`, `use ${properties.join(', ')}.`);
  }
  if (!Number.isInteger(rowVersion) || rowVersion < 1 || rowVersion > 255) {
    throw badDefinition(`Invalid rowVersion of "${name}": ${shown(rowVersion)}.`, 'use an integer from 1 to 255.');
  }
  if (rowVersion > 1 && upgradeRow === undefined) {
    const fix = 'add upgradeRow(value, fromVersion, key).';
    throw badDefinition(`"${name}" has rowVersion ${rowVersion}, but cannot read older rows.`, fix);
  }
  if (timer !== undefined) requireSynchronous(timer, `timer handler of "${name}"`);
  if (upgradeRow !== undefined) requireSynchronous(upgradeRow, `upgradeRow of "${name}"`);
  return Object.freeze({
    ...kind,
    commands: checkedHandlers(name, 'command', kind.commands),
    queries: checkedHandlers(name, 'query', kind.queries),
    notices: checkedHandlers(name, 'notice', kind.notices),
  });
}

function checkedHandlers<Table extends object>(kind: string, role: string, table: Table = {} as Table): Table {
  if (!isPlainObject(table)) {
    throw badDefinition(`Invalid ${role} handlers of "${kind}": ${shown(table)}.`, 'use a plain object of functions.');
  }
  for (const [name, handler] of Object.entries(table)) {
    const what = `${role} ${shown(name)} of "${kind}"`;
    if (name === '' || name.length > handlerNameLengthMax || !name.isWellFormed()) {
      throw badDefinition(`The ${what} has an invalid name.`, `use 1 to ${handlerNameLengthMax} characters.`);
    }
    requireSynchronous(handler, what);
  }
  return Object.freeze({ ...table });
}

function requireSynchronous(handler: unknown, what: string): void {
  if (typeof handler !== 'function') throw badDefinition(`The ${what} is ${shown(handler)}.`, 'use a function.');
  if (isAsyncFunction(handler) || isGeneratorFunction(handler)) throw asyncHandler(what);
}
