/** Recovers the SMTP reply from the diagnostic text of a report, and classifies it. */
import { classifyReply } from './classify-reply.ts';
import type { Classification, FailureReply } from './verdict.ts';

export const recipientsMax = 100;
const readCharactersMax = 1_000;
const keptCharactersMax = 300;

/** Neither pattern matches inside an IP address or a version number. */
const statusPattern = /(?<![\w.])[45]\.[0-7]\.\d{1,3}(?!\w|\.\d)/g;
const codePattern = /(?<![^\s:;<(['"#])(?:4[2357]|5[02357])\d(?=[ :,-]|$)(?! (?:minutes|seconds|hours|bytes))/;

export const oneLine = (text: string, charactersMax: number): string =>
  text
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim()
    .slice(0, charactersMax)
    .toWellFormed();

/** How Postfix, Exim, qmail and others name the command that was refused. */
function commandOf(text: string): Pick<FailureReply, 'command'> {
  if (/(?:reply to|after|for|like our) (?:pipelined )?mail from|\[mail_from\]|>>> mail from/i.test(text))
    return { command: 'mail' };
  return /end of data|final data|after i sent the message|command data|\[(?:body|data)\]/i.test(text)
    ? { command: 'data' }
    : {};
}

/**
 * @param status the `Status` field. The remote server's own status is preferred, because reporting servers often generalize it.
 * @param context what the text for people says about this recipient
 */
export function reportedReply(diagnostic: string, status = '', context = ''): FailureReply & Classification {
  const text = oneLine(diagnostic, readCharactersMax);
  const statuses = `${text} ${status}`.match(statusPattern) ?? [];
  const enhanced = statuses.find((each) => !/\.[01]\.0$/.test(each)) ?? statuses[0] ?? '';
  const code = Number(codePattern.exec(text)?.[0] ?? 0);
  const reply = { code, enhanced, text: oneLine(text, keptCharactersMax) };
  const verdict = classifyReply({
    code,
    enhanced,
    text,
    ...commandOf(`${text} ${oneLine(context, readCharactersMax)}`),
  });
  return { ...reply, ...(status.startsWith('4') ? temporary(verdict) : verdict) };
}

export const temporary = <T extends Classification>(verdict: T): T =>
  verdict.class === 'hard' ? { ...verdict, class: 'soft' } : verdict;
