/**
 * Classifies a failed delivery from its reply. Pure, and bounded in time for any input, so an actor may call it in a turn.
 *
 * The wording counts before the status, because many servers send one status for every refusal. A temporary failure is never `hard`.
 */
import { reasonOfWords, wordsOf } from './phrases.ts';
import { type BounceReason, type Classification, classOfReason, type FailureReply } from './verdict.ts';

const textCharactersMax = 1_000;

/** By subject and detail of the status (RFC 3463, RFC 7372, RFC 7505), then by subject alone. */
const reasonOfStatus: ReadonlyMap<string, BounceReason> = new Map([
  ['1.1', 'unknownUser'],
  ['1.2', 'unknownDomain'],
  ['1.6', 'moved'],
  ['1.7', 'senderRejected'],
  ['1.8', 'senderRejected'],
  ['1.10', 'noMailService'],
  ['2.1', 'mailboxDisabled'],
  ['2.2', 'mailboxFull'],
  ['2.3', 'tooLarge'],
  ['3.4', 'tooLarge'],
  ['3', 'serverError'],
  ['4.4', 'routing'],
  ['4.5', 'serverError'],
  ['4.6', 'routing'],
  ['4.7', 'expired'],
  ['4', 'network'],
  ['5.3', 'tooManyMessages'],
  ['5', 'protocol'],
  ['6', 'content'],
  ['7.5', 'tls'],
  ['7.10', 'tls'],
  ...['8', '20', '21', '22', '23', '24', '25', '26'].map((detail) => [`7.${detail}`, 'authentication'] as const),
  ['7.27', 'senderRejected'],
  ['7.28', 'tooManyMessages'],
  ['7', 'policy'],
]);

/** Wordings that say less than a specific status does. */
const vague: ReadonlySet<BounceReason> = new Set(['policy', 'network', 'expired', 'protocol', 'serverError']);

export function classifyReply(reply: FailureReply): Classification {
  const reason = reasonOf(reply);
  const isTemporary = reply.code === 0 ? reply.enhanced.startsWith('4') : reply.code < 500;
  const found = classOfReason[reason];
  return { class: found === 'hard' && (isTemporary || reply.enhanced.startsWith('4')) ? 'soft' : found, reason };
}

function reasonOf({ enhanced, text }: FailureReply): BounceReason {
  const byWords = reasonOfWords(wordsOf(text.slice(0, textCharactersMax)));
  if (byWords !== null && !vague.has(byWords)) return byWords;
  const [, subject = '', detail = ''] = enhanced.split('.');
  const byStatus = reasonOfStatus.get(`${subject}.${detail}`);
  if (byWords === 'policy' && byStatus !== undefined && classOfReason[byStatus] === 'hard') return byWords;
  return byStatus ?? byWords ?? reasonOfStatus.get(subject) ?? 'other';
}
