/**
 * Hashes passwords with argon2id, and verifies them against our own and imported hashes.
 *
 * Every hash needs one of the process's permits (`runtime/threads/pool-permits.ts`), so a flood of logins cannot delay commits.
 * Verification takes as long for an unknown account as for an existing one. `login-throttle.ts` counts failures.
 */
import { hash, parseOptions, verify } from '@node-rs/argon2';
import { clientOf } from '../../../runtime/base/client-network.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { operatorClient, runHeavyJob } from '../../../runtime/threads/pool-permits.ts';
import { foreignHashProblem, isArgon2, parseForeignHash } from './hash-formats.ts';
import { ownArgon2Cost } from './protocol.ts';

/** A hash that comes from elsewhere may ask for this much at most, or one log-in could take the machine. */
const foreignMemoryKibibytesMax = 262_144;
const foreignPassesMax = 16;
/** Longer passwords would only be a way to make us work. */
const passwordBytesMax = 1_024;

/** Hash of a random password that nobody knows, for accounts that do not exist. */
const nobody = '$argon2id$v=19$m=19456,t=2,p=1$cmluZ3Bvc3Qtbm9ib2R5$yLxzE2m0Z8Gq3H0jVvY5oWbq7c1Xo4nB2tQf9kUeRsA';

/**
 * Returns an argon2id hash in PHC string form.
 * @param clientAddress the IP address of the client that causes the work; omitted for an operator
 * @throws {OperationError} `busy`
 */
export function hashPassword(password: string, clientAddress?: string): Promise<string> {
  const client = clientAddress === undefined ? operatorClient : clientOf(clientAddress);
  // The default algorithm is argon2id; its enum is `const` and so does not exist for us.
  return runHeavyJob(client, () => hash(password, ownArgon2Cost));
}

/**
 * @param stored the stored hash; null when there is no such account
 * @param clientAddress the IP address of the client; waiting clients take turns
 * @throws {OperationError} `busy`
 */
export async function verifyPassword(stored: string | null, password: string, clientAddress: string): Promise<boolean> {
  if (Buffer.byteLength(password) > passwordBytesMax) return false;
  const foreign = stored === null ? null : parseForeignHash(stored);
  const matches = await runHeavyJob(clientOf(clientAddress), async () => {
    if (foreign === null) return await verify(stored ?? nobody, password);
    const { matchesForeignHash } = await import('./foreign-hash.ts');
    return await matchesForeignHash(foreign, password);
  });
  return matches && stored !== null;
}

/** Returns why an imported hash is not acceptable, or null when it is. */
export function hashProblem(text: string): string | null {
  if (!isArgon2(text)) return foreignHashProblem(text);
  try {
    const { memoryCost, timeCost, parallelism } = parseOptions(text);
    const isModest = memoryCost <= foreignMemoryKibibytesMax && timeCost <= foreignPassesMax && parallelism <= 4;
    return isModest ? null : 'The cost of the password hash is too high: the limits are m=262144, t=16, p=4.';
  } catch {
    return 'The password hash is not a complete Argon2 hash.';
  }
}

/** @throws {OperationError} `badPasswordHash` */
export function requirePasswordHash(phc: string): void {
  const problem = hashProblem(phc);
  if (problem !== null) throw refused('badPasswordHash', { problem, fix: 'omit the hash and set a password later.' });
}
