/**
 * Hashes and verifies passwords with argon2id.
 *
 * Every hash needs one of the process's permits (`runtime/threads/pool-permits.ts`), so a flood of logins cannot delay commits.
 * Verification takes as long for an unknown account as for an existing one. `login-throttle.ts` counts failures.
 */
import { hash, parseOptions, verify } from '@node-rs/argon2';
import { clientOf } from '../../runtime/base/client-network.ts';
import { refused } from '../../runtime/base/errors.ts';
import { operatorClient, runHeavyJob } from '../../runtime/threads/pool-permits.ts';

/**
 * OWASP's first choice for argon2id: 19 MiB, two passes, one lane. About 20 ms here; more memory would let fewer
 * log-ins run at a time, more passes would slow them down alike for a guesser and for us.
 */
const cost = { memoryCost: 19_456, timeCost: 2, parallelism: 1 } as const;
/** A hash that comes from elsewhere may ask for this much at most, or one log-in could take the machine. */
const foreignMemoryKibibytesMax = 262_144;
const foreignPassesMax = 16;
/** Longer passwords would only be a way to make us work. */
const passwordBytesMax = 1_024;

/** Hash of a random password that nobody knows, for accounts that do not exist. */
const nobody = '$argon2id$v=19$m=19456,t=2,p=1$cmluZ3Bvc3Qtbm9ib2R5$yLxzE2m0Z8Gq3H0jVvY5oWbq7c1Xo4nB2tQf9kUeRsA';

/** argon2id in PHC string form. @throws {OperationError} `busy` */
export function hashPassword(password: string): Promise<string> {
  // The default algorithm is argon2id; its enum is `const` and so does not exist for us.
  return runHeavyJob(operatorClient, () => hash(password, cost));
}

/**
 * @param phc the stored hash; null when there is no such account
 * @param clientAddress the IP address of the client; waiting clients take turns
 * @throws {OperationError} `busy`
 */
export async function verifyPassword(phc: string | null, password: string, clientAddress: string): Promise<boolean> {
  if (Buffer.byteLength(password) > passwordBytesMax) return false;
  const matches = await runHeavyJob(clientOf(clientAddress), () => verify(phc ?? nobody, password));
  return matches && phc !== null;
}

/** Returns why an imported hash is not acceptable, or null when it is. */
export function hashProblem(phc: string): string | null {
  if (!phc.startsWith('$argon2id$')) return 'Only argon2id hashes in PHC format are accepted.';
  try {
    const { memoryCost, timeCost, parallelism } = parseOptions(phc);
    const isModest = memoryCost <= foreignMemoryKibibytesMax && timeCost <= foreignPassesMax && parallelism <= 4;
    return isModest ? null : 'The cost of the password hash is too high: the limits are m=262144, t=16, p=4.';
  } catch {
    return 'The password hash is not a complete argon2id hash.';
  }
}

/** @throws {OperationError} `badPasswordHash` */
export function requirePasswordHash(phc: string): void {
  const problem = hashProblem(phc);
  if (problem !== null) throw refused('badPasswordHash', { problem, fix: 'omit the hash and set a password later.' });
}
