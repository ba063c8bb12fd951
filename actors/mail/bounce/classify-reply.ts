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
  const words = wordsOf(reply.text.slice(0, textCharactersMax));
  const stated = statedReason(reply, words);
  if (classOfReason[stated] !== 'hard') return { class: classOfReason[stated], reason: stated };
  const reason = contradiction(reply, stated, words) ?? stated;
  const isTemporary = (reply.code > 0 && reply.code < 500) || reply.enhanced.startsWith('4');
  return { class: isTemporary && reason === stated ? 'soft' : classOfReason[reason], reason };
}

function statedReason({ enhanced }: FailureReply, words: string): BounceReason {
  const byWords = reasonOfWords(words);
  if (byWords === 'mailboxDisabled' && enhanced === '5.1.1') return 'unknownUser';
  if (byWords !== null && !vague.has(byWords)) return byWords;
  const [, subject = '', detail = ''] = enhanced.split('.');
  // Exchange Online says this for an address that is not in the directory.
  if (enhanced === '5.4.1' && words.includes(' recipient address rejected access denied ')) return 'unknownUser';
  const byStatus = reasonOfStatus.get(`${subject}.${detail}`);
  if (byWords === 'policy' && byStatus !== undefined && classOfReason[byStatus] === 'hard') return byWords;
  return byStatus ?? byWords ?? terseReason(subject, words) ?? reasonOfStatus.get(subject) ?? 'other';
}

/** Wordings that mean an unknown user only if the reply gives no other explanation. */
function terseReason(subject: string, words: string): BounceReason | null {
  const isUnknown =
    words.includes(' mailbox unavailable ') || (subject === '1' && words.includes(' address rejected '));
  return isUnknown ? 'unknownUser' : null;
}

/** Returns another reason if the rest of the reply casts doubt on a verdict about the address. */
function contradiction(
  { enhanced, text, command }: FailureReply,
  stated: BounceReason,
  words: string,
): BounceReason | null {
  // The server has not seen the recipient yet, so the address that it means is the sender's.
  if (command === 'mail') return 'senderRejected';
  const subject = enhanced.split('.')[1];
  if (subject === '7') return 'policy';
  const byStatus = reasonOfStatus.get(enhanced.slice(2)) ?? reasonOfStatus.get(subject ?? '');
  if (byStatus === 'senderRejected' || byStatus === 'tooLarge' || byStatus === 'content') return byStatus;
  if (stated !== 'unknownUser' || subject === '1') return null;
  // Mobile carriers accept RCPT, and say "user unknown" after the data if the user's filter objects. The reply then has an
  // empty address, or a status about a mailbox that exists.
  const isLate = command === 'data' || /(?:^|550:? ): user unknown/i.test(text.slice(0, textCharactersMax));
  const isFiltered =
    (isLate && / (?:user unknown|unknown user) /.test(words)) || (subject === '2' && enhanced !== '5.2.1');
  return isFiltered ? 'recipientFiltered' : null;
}
