/** What is done with the mailbox and timed, and how it is seen that the server did it. */
import { fromSender, rareWord, senderName, withRareWord } from './mail.ts';

export interface Operation {
  readonly name: string;
  /** How often in one round; the median counts. */
  readonly times: number;
  /** @param turn differs each time, so that no answer is one of before */
  command(turn: number): string;
  /** What is wrong with the answer; null when nothing is. */
  check(answer: string, messages: number, turn: number): string | null;
}

/** As many as a client that synchronises asks for at once. */
const bodies = 1000;

export const operations: readonly Operation[] = [
  {
    name: 'SELECT',
    times: 20,
    command: () => 'SELECT INBOX',
    check: (answer, messages) =>
      answer.includes(`* ${messages} EXISTS`) ? null : 'the server reports a different message count',
  },
  {
    name: 'FETCH FLAGS',
    times: 5,
    command: () => 'FETCH 1:* (FLAGS)',
    check: (answer, messages) => wrongCount(answer, ' FETCH (FLAGS (', messages),
  },
  {
    name: 'FETCH FLAGS ENVELOPE',
    times: 5,
    command: () => 'FETCH 1:* (FLAGS ENVELOPE)',
    check: (answer, messages) => wrongCount(answer, '.bench@mail.example>")', messages),
  },
  {
    name: `FETCH BODY of ${bodies}`,
    times: 5,
    command: () => `FETCH 1:${bodies} (BODY.PEEK[])`,
    check: (answer, messages) => wrongCount(answer, '\r\nMessage-ID: <', Math.min(bodies, messages)),
  },
  {
    name: 'SEARCH FROM',
    times: 5,
    command: (turn) => `SEARCH FROM ${senderName(turn)}`,
    check: (answer, messages, turn) => wrongFinds(answer, fromSender(messages, turn)),
  },
  {
    name: 'SEARCH BODY',
    times: 3,
    command: (turn) => `SEARCH BODY ${rareWord(turn)}`,
    check: (answer, messages, turn) => wrongFinds(answer, withRareWord(messages, turn)),
  },
];

function wrongCount(answer: string, mark: string, wanted: number): string | null {
  const found = answer.split(mark).length - 1;
  return found === wanted ? null : `"${mark.trim()}" occurred ${found} times, expected ${wanted}`;
}

function wrongFinds(answer: string, wanted: number): string | null {
  const found = (/^\* SEARCH([ \d]*)/m.exec(answer)?.[1] ?? '').trim().split(' ').length;
  return found === wanted ? null : `found ${found} messages, not ${wanted}`;
}
