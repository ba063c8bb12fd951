/** Tells bounces, delay warnings and automatic replies apart where a message has no machine-readable status. */
import { phrasePattern, wordsOf } from './phrases.ts';
import { addressesIn, type ReportParts, subjectOf, valueOf } from './report-parts.ts';

const noticeCharactersMax = 4_000;

const mailSystem = /^(?:mail(?:er)?[-_. ]?(?:daemon|delivery)|post[-_]?master|mdaemon)/i;
const unattended = /^(?:no[-_.]?reply|do[-_.]?not[-_.]?reply|bounces?\b)/i;

const failure = phrasePattern(
  `undeliver*|undelivered|nondelivery|unzustellbar, not ~ delivered|deliver, unable|failed|failure ~ deliver*, non delivery,
   delivery ~ fail*|error|errors|problem|problems, failure notice, returned mail|message, not reach the following, permanent ~ error|errors|failure,
   error ~ deliver*, mail system error, mail failure, delivery status notification`,
);
const warning = phrasePattern(
  `warning only, warning message only, only a warning, will be retried, still being retried, has been delayed, delivery is? delayed,
   not yet been delivered, will ~ keep|continue trying, will retry, attempts will continue, not need to resend`,
);
const absence = phrasePattern(
  `out of the? office, auto|automatic|automated reply|response, autoreply|autoresponse|autoresponder, on vacation|holiday|leave,
   away until|from, i am ~ away, abwesen*, automatische antwort, réponse automatique, respuesta automática`,
);
/** The prefixes of RFC 3834 §3.1.5 and of common clients. */
export const automaticSubject =
  /^(?:auto|auto[- ]?(?:reply|response)|automatic reply|out of (?:the )?office[a-z ]{0,12}) ?:/i;

const wordsOfNotice = ({ notice }: ReportParts): string => wordsOf(notice.slice(0, noticeCharactersMax));

/** `Auto-Submitted` is not among these signs, because bounces have it too. */
export function isDeclaredAutoReply(parts: ReportParts): boolean {
  const isMarked = parts.header.some(([name]) => name === 'x-autoreply' || name === 'x-autorespond');
  return isMarked || automaticSubject.test(subjectOf(parts));
}

/** Requires a mail system as the author, so that nothing a person writes or quotes is a bounce. */
export function isFailureNotice(parts: ReportParts): boolean {
  if (valueOf(parts.header, 'x-failed-recipients') !== '') return true;
  const from = valueOf(parts.header, 'from');
  const author = addressesIn(from).at(-1) ?? from.replace(/^["<]/, '');
  const isSystem = mailSystem.test(author) || /<(?:mailer-daemon)?>$|^"?mail(?:er)? (?:daemon|delivery)/i.test(from);
  const words = wordsOfNotice(parts);
  if (absence.test(words) && !/daemon/i.test(author)) return false;
  if (!isSystem) return unattended.test(author) && / not be delivered to @ /.test(words);
  const hasReply = / [45][0257]\d (?:[45] \d \d|@) /.test(words);
  // The subject of a reply is the sender's own text.
  const subject = subjectOf(parts).replace(/^(?:re|aw|sv) ?:.*/is, '');
  return hasReply || failure.test(words) || warning.test(words) || failure.test(wordsOf(subject));
}

export const isDelayWarning = (parts: ReportParts): boolean => warning.test(wordsOfNotice(parts));

export function isAutomatic(parts: ReportParts): boolean {
  const { header } = parts;
  return (
    /^auto-replied/i.test(valueOf(header, 'auto-submitted')) ||
    /^auto[-_]reply/i.test(valueOf(header, 'precedence')) ||
    absence.test(wordsOf(subjectOf(parts)))
  );
}
