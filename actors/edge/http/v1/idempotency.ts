/**
 * Implements the `Idempotency-Key` header for sending (draft-ietf-httpapi-idempotency-key-header).
 *
 * For a day, the same key and payload of an account produce one message and one response, even across crashes. A different
 * payload with the same key is refused.
 *
 * `beginRequest` first commits the key, a digest of the payload, a seed and a time in the account
 * (`actors/directory/account/request-keys.ts`). Message-ID, Date and MIME boundaries are derived from the seed and time, so a retry
 * builds the same bytes, and the fingerprints of mailbox, spool and queue recognise them. That covers a crash between the
 * message's commit and `finishRequest`. A refusal releases the key only if this request created it, because an earlier attempt
 * may have been accepted.
 */
import { hash } from 'node:crypto';
import type { Principal } from '../../../../runtime/actor/actor.ts';
import { OperationError } from '../../../../runtime/base/errors.ts';
import { timeOrderedId } from '../../../../runtime/base/ids.ts';
import { accounts, type SuppressedRecipients } from '../../../directory/account/protocol.ts';
import type { ApiContext } from './api-context.ts';
import { badRequest } from './codes.ts';
import type { MailSeed } from '../../../mail/compose.ts';

const keyCharactersMax = 255;
const askMsMax = 10_000;

export interface Payload {
  readonly contentType: string;
  /** Envelope of a raw mail. */
  readonly query: string;
  readonly bytes: Uint8Array;
}

/** What happens, once or again. `seed` is for the first time and every repetition. */
type Work = (seed: MailSeed) => Promise<Sent>;

export interface Sent {
  readonly mailId: string;
  readonly suppressed: SuppressedRecipients;
}

export interface Done extends Sent {
  readonly seed: MailSeed;
  /** The mail was accepted before, by a request that had finished. */
  readonly isReplay: boolean;
}

/** The header's value without the quotes that RFC 9651 §3.3.3 has. Null when there is none. @throws `badRequest` */
export function idempotencyKeyOf(header: string | undefined): string | null {
  if (header === undefined) return null;
  const key = /^"(.*)"$/.exec(header.trim())?.[1] ?? header.trim();
  if (key === '' || key.length > keyCharactersMax || !/^[ -~]+$/.test(key)) {
    throw badRequest({
      problem: `Idempotency-Key must be 1 to ${keyCharactersMax} printable ASCII characters.`,
      fix: 'use a UUID.',
    });
  }
  return key;
}

/**
 * @param work sends, and answers the id of the mail; the same seed makes the same mail
 * @throws {OperationError} `requestKeyReused`, `tooManyRequestKeys`, and what `work` throws
 */
export async function once(
  context: ApiContext,
  principal: Principal,
  key: string | null,
  payload: Payload,
  work: Work,
): Promise<Done> {
  const { core, clock, random } = context;
  if (key === null) {
    const atMs = clock.nowMs();
    const seed = { id: timeOrderedId(atMs, random), atMs };
    return { ...(await work(seed)), seed, isReplay: false };
  }
  const account = accounts.ref(principal.id);
  const options = { principal, timeoutMs: askMsMax };
  const named = { key: hash('sha256', key, 'base64url') };
  const begun = await core.ask(account, { kind: 'beginRequest', ...named, payloadHash: digestOf(payload) }, options);
  const seed = { id: begun.seed, atMs: begun.atMs };
  if (begun.mailId !== null) return { mailId: begun.mailId, suppressed: begun.suppressed ?? [], seed, isReplay: true };
  let sent: Sent;
  try {
    sent = await work(seed);
  } catch (error) {
    // Only where it is certain that nothing came of this key, now or before.
    if (begun.isNew && error instanceof OperationError && !error.transient) {
      await settled(context, core.ask(account, { kind: 'releaseRequest', ...named }, options));
    }
    throw error;
  }
  const { mailId, suppressed } = sent;
  const finish = { kind: 'finishRequest', ...named, mailId, ...(suppressed.length > 0 && { suppressed }) } as const;
  const answer = await settled(context, core.ask(account, finish, options));
  return { mailId: answer?.mailId ?? mailId, suppressed, seed, isReplay: false };
}

/** The mail is committed (or refused) already; without this a repetition does it again and the fingerprint knows it. */
async function settled<Answer>({ bug }: ApiContext, asked: Promise<Answer>): Promise<Answer | null> {
  try {
    return await asked;
  } catch (error) {
    if (!(error instanceof OperationError)) bug('HTTP API, recording the outcome of an idempotent request', error);
    return null;
  }
}

function digestOf({ contentType, query, bytes }: Payload): string {
  return hash('sha256', `${contentType}\n${query}\n${hash('sha256', bytes, 'base64url')}`, 'base64url');
}
