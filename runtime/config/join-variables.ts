/** The environment variables that make a new node join at its first start. They are not keys, because `config check` prints keys. */
import type { Environment } from './schema.ts';

export const joinTokenVariable = 'RINGPOST_JOIN_TOKEN';
export const joinTokenFileVariable = 'RINGPOST_JOIN_TOKEN_FILE';
export const joinSecretVariable = 'RINGPOST_JOIN_SECRET';
export const joinSecretFileVariable = 'RINGPOST_JOIN_SECRET_FILE';
/** Any listener that a node calls learns an HMAC of the join secret, against which it can test guesses. */
export const secretCharactersMin = 32;
export const joinTokenVariables: readonly string[] = [joinTokenVariable, joinTokenFileVariable];
export const joinVariables: readonly string[] = [...joinTokenVariables, joinSecretVariable, joinSecretFileVariable];

/** An empty value counts: it is usually a secret that a template failed to fill in. */
export const hasJoinVariable = (environment: Environment, names: readonly string[] = joinVariables): boolean =>
  names.some((name) => environment[name] !== undefined);
