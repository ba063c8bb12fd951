/** The environment variables that make a new node join at its first start. They are not keys, because `config check` prints keys. */
import type { Environment } from './schema.ts';

export const joinTokenVariable = 'RINGPOST_JOIN_TOKEN';
export const joinTokenFileVariable = 'RINGPOST_JOIN_TOKEN_FILE';
export const joinVariables: readonly string[] = [joinTokenVariable, joinTokenFileVariable];

/** An empty value counts: it is usually a secret that a template failed to fill in. */
export const hasJoinVariable = (environment: Environment): boolean =>
  joinVariables.some((name) => environment[name] !== undefined);
