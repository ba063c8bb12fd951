/** The states that a user can see, and the StateChange objects between two of them (RFC 8620 §7.1). */
import { hash } from 'node:crypto';

/** By type name. */
export type TypeStates = Readonly<Record<string, string>>;
/** By JMAP account id. */
export type States = Readonly<Record<string, TypeStates>>;

/** Add a new type at the end, because a push state names types by their position. */
export const pushedTypes: readonly string[] = [
  'Mailbox',
  'Email',
  'Thread',
  'EmailDelivery',
  'Identity',
  'EmailSubmission',
  'Quota',
  'VacationResponse',
  'SieveScript',
];

const digestCharacters = 8;

/** Drops unknown names, which bounds what a connection keeps. Null stands for all types. */
export const knownTypes = (names: readonly string[] | null): readonly string[] =>
  names === null ? pushedTypes : pushedTypes.filter((type) => names.includes(type));

function select(states: States, isKept: (accountId: string, type: string, state: string) => boolean): States {
  const accounts = Object.entries(states).flatMap(([accountId, types]) => {
    const kept = Object.entries(types).filter(([type, state]) => isKept(accountId, type, state));
    return kept.length === 0 ? [] : [[accountId, Object.fromEntries(kept)] as const];
  });
  return Object.fromEntries(accounts);
}

/** Returns the member `changed` of a StateChange, or null if none of the types has changed. */
export function changesBetween(known: States, states: States, types: readonly string[]): States | null {
  const changed = select(
    states,
    (accountId, type, state) => types.includes(type) && known[accountId]?.[type] !== state,
  );
  return Object.keys(changed).length === 0 ? null : changed;
}

function digestsOf(states: States): readonly string[] {
  const accountIds = Object.keys(states).sort();
  return pushedTypes.map((type) => {
    const lines = accountIds.flatMap((id) => (states[id]![type] === undefined ? [] : `${id} ${states[id]![type]}`));
    return hash('sha256', lines.join('\n'), 'base64url').slice(0, digestCharacters);
  });
}

/** Returns a digest for each type, over all accounts. It is the same on every node, and its size is fixed. */
export const pushStateOf = (states: States): string => digestsOf(states).join('');

/** Returns the part of `states` that a client with this push state has. A malformed one stands for nothing. */
export function statesKnownAt(pushState: string, states: States): States {
  const digests = digestsOf(states);
  const same = pushedTypes.filter((_, at) => pushState.startsWith(digests[at]!, at * digestCharacters));
  return select(states, (_, type) => same.includes(type));
}
