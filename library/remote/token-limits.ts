/** The limits of a client token. A doubtful entry is refused, because ignoring a part of it would grant more than was meant. */
import { shown } from '../codes.ts';
import { isApplicationKind } from '../define-actor.ts';
import { isPlainObject } from '../values.ts';
import { badTokenLimits, notAllowed } from './codes.ts';

export interface TokenLimits {
  /** Sorted, so that equal limits compare as equal. Null allows all kinds. */
  readonly kinds: readonly string[] | null;
  readonly readOnly: boolean;
}

export const noLimits: TokenLimits = { kinds: null, readOnly: false };

/** A longer name is not shown, because it could be a token. */
const shownLengthMax = 31;

/** Takes an entry of `clients.tokens`. @throws {OperationError} `badClientToken` */
export function limitsOf(entry: unknown): TokenLimits {
  if (typeof entry === 'string') return noLimits;
  if (!isPlainObject(entry)) throw badTokenLimits('it is not a plain object');

  const options = entry as Readonly<Record<string, unknown>>;
  for (const name in options) {
    if (name === 'token' || name === 'kinds' || name === 'readOnly') continue;
    throw badTokenLimits(`it has an unknown option${name.length > shownLengthMax ? '' : ` ${shown(name)}`}`);
  }

  // An undefined value usually comes from a mistyped name elsewhere, so it does not count as left out.
  const readOnly = 'readOnly' in options ? options['readOnly'] : false;
  if (typeof readOnly !== 'boolean') throw badTokenLimits('readOnly is not true or false');
  return { kinds: 'kinds' in options ? namesOf(options['kinds']) : null, readOnly };
}

/** The node need not have the kinds, so that all nodes can share one list during a deployment. */
function namesOf(kinds: unknown): string[] {
  if (!Array.isArray(kinds)) throw badTokenLimits('kinds is not an array');

  const names = Array.from(kinds, (kind: unknown): string => {
    const name = isPlainObject(kind) ? (kind as { readonly name?: unknown }).name : kind;
    if (typeof name === 'string' && isApplicationKind(name)) return name;
    throw badTokenLimits('an element of kinds is not an actor kind or its name');
  });
  return [...new Set(names)].sort();
}

/** @throws {OperationError} `clientNotAllowed` */
export function requireAllowed({ kinds, readOnly }: TokenLimits, kind: string, isCommand: boolean): void {
  if (kinds?.includes(kind) === false) throw notAllowed(`the actor kind ${shown(kind)}`);
  if (readOnly && isCommand) throw notAllowed('commands, because it is read-only');
}
