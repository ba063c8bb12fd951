/**
 * Join tokens created while the node is stopped. They wait in its data directory until the node commits them at its next start, so
 * `token create` works before or after `start`.
 *
 * Only the hash of a secret is stored. The file is replaced atomically, under the directory lock, before the token is printed.
 */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { Random } from '../../runtime/base/random.ts';
import { holdsNode, openDataDirectory } from '../../runtime/store/data-directory.ts';
import { caHash } from '../identity/certificates.ts';
import { readCaCertificate } from '../identity/identity-files.ts';
import { formatToken, newSecret, secretHashOf } from '../identity/token.ts';
import type { JoinTokenOrder, MadeToken } from './status/report.ts';
import { nodeStarting, pendingTokensDamaged, startFirst } from './cli/codes.ts';

const fileName = 'pending-tokens.json';
const tokensMax = 100;

export interface PendingToken {
  readonly secretHash: string;
  readonly expiresMs: number;
  /** Number of nodes that it admits. Absent for one. */
  readonly uses?: number;
}

export interface PendingTokenOrder extends JoinTokenOrder {
  readonly directory: string;
  readonly clock: Clock;
  readonly random: Random;
}

/** @throws {OperationError} `startFirst`, `nodeStarting`, what keeps the directory from being opened */
export async function makePendingToken(order: PendingTokenOrder): Promise<Omit<MadeToken, 'address'>> {
  const { directory, clock, random } = order;
  const ca = await readCaCertificate(directory);
  if (ca === undefined || !holdsNode(directory)) throw startFirst(directory);
  const secret = newSecret(random);
  const nowMs = clock.nowMs();
  const expiresMs = nowMs + order.expiresInMs;
  const lock = lockedOut(directory, clock);
  try {
    const good = readPendingTokens(directory).filter((token) => token.expiresMs > nowMs);
    write(directory, [...good.slice(1 - tokensMax), pendingToken(secretHashOf(secret), expiresMs, order.uses)]);
  } finally {
    lock.close();
  }
  return { token: formatToken({ caHash: caHash(ca), secret }), expiresMs };
}

/** A node that started while the file was written would not see it. */
function lockedOut(path: string, clock: Clock): { close(): void } {
  try {
    return openDataDirectory({ path, clock });
  } catch (error) {
    // It answered nothing and has the directory: it is on its way up, or down.
    if (error instanceof OperationError && error.code === 'dataDirectoryInUse') throw nodeStarting(path);
    throw error;
  }
}

/** @throws {OperationError} `pendingTokensDamaged` */
export function readPendingTokens(directory: string): readonly PendingToken[] {
  const path = join(directory, fileName);
  if (!existsSync(path)) return [];
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    // Nothing of it is believed: tokens open a door.
    throw pendingTokensDamaged(resolve(path));
  }
  if (!Array.isArray(value) || value.length > tokensMax || !value.every(isPendingToken)) {
    throw pendingTokensDamaged(resolve(path));
  }
  return value.map(({ secretHash, expiresMs, uses }) => pendingToken(secretHash, expiresMs, uses));
}

function pendingToken(secretHash: string, expiresMs: number, uses: number | undefined): PendingToken {
  return { secretHash, expiresMs, ...(uses === undefined ? {} : { uses }) };
}

/**
 * For a node that is up: `create` commits a token (repeating one that is committed changes nothing). The file goes when all are.
 * @returns what was refused for good: nobody can use such a token, and no later start would make it better
 * @throws {OperationError} `pendingTokensDamaged`, or why it could not be done now
 */
export async function commitPendingTokens(
  directory: string,
  clock: Clock,
  create: (token: PendingToken) => Promise<unknown>,
): Promise<readonly OperationError[]> {
  const tokens = readPendingTokens(directory);
  const refusals: OperationError[] = [];
  for (const token of tokens.filter(({ expiresMs }) => expiresMs > clock.nowMs())) {
    try {
      await create(token);
    } catch (error) {
      // It expired on its way, or there are too many: the others may do.
      if (!(error instanceof OperationError) || error.transient) throw error;
      refusals.push(error);
    }
  }
  if (tokens.length > 0) rmSync(join(directory, fileName), { force: true });
  return refusals;
}

function isPendingToken(value: unknown): value is PendingToken {
  if (typeof value !== 'object' || value === null) return false;
  const { secretHash, expiresMs, uses = 1 } = value as Readonly<Record<string, unknown>>;
  if (!Number.isSafeInteger(uses)) return false;
  return typeof secretHash === 'string' && /^[\w-]{43}$/.test(secretHash) && Number.isSafeInteger(expiresMs);
}

function write(directory: string, tokens: readonly PendingToken[]): void {
  const path = join(directory, fileName);
  writeFileSync(`${path}.new`, `${JSON.stringify(tokens)}\n`, { mode: 0o600, flush: true });
  renameSync(`${path}.new`, path);
}
