/** Completes the last term in the search box. The server parses the query, and nothing here needs to agree with it exactly. */
import { words } from '../words.ts';

export interface Suggestion {
  readonly term: string;
  readonly hint: string;
}

export interface LastTerm {
  /** The text that stays, including a sign or parenthesis in front of the term. */
  readonly before: string;
  /** In lower case, with its colon. Empty for a plain word. */
  readonly operator: string;
  readonly value: string;
}

export interface Known {
  /** Full names or roles. */
  readonly folders: readonly string[];
  readonly people: readonly { readonly name: string | null; readonly email: string }[];
  readonly now: Date;
}

export const unreadTerm = 'is:unread';
const suggestionsMax = 8;

export function lastTerm(text: string): LastTerm {
  let [start, isQuoted] = [0, false];
  for (let at = 0; at < text.length; at++) {
    if ('"“”'.includes(text[at]!)) isQuoted = !isQuoted;
    else if (!isQuoted && (/\s/.test(text[at]!) || (at === start && '-('.includes(text[at]!)))) start = at + 1;
  }
  const operator = /^[a-z_]+:/i.exec(text.slice(start))?.[0] ?? '';
  return { before: text.slice(0, start), operator: operator.toLowerCase(), value: text.slice(start + operator.length) };
}

export function suggestionsFor({ operator, value }: LastTerm, known: Known): Suggestion[] {
  const typed = value.replace(/^["“]/, '').toLowerCase();
  const fits = (text: string): boolean => (operator === 'in:' ? text.includes(typed) : text.startsWith(typed));
  const people = isAddressOperator(operator) ? known.people.map(({ email, name }) => [email, name ?? ''] as const) : [];
  return [...valuesOf(operator, known).filter(([text]) => fits(text.toLowerCase())), ...people]
    .filter(([text]) => text.toLowerCase() !== typed)
    .slice(0, suggestionsMax)
    .map(([text, hint = '']) => ({ term: operator + (/[\s()]/.test(text) ? `"${text}"` : text), hint }));
}

export const isAddressOperator = (operator: string): boolean => ['from:', 'to:', 'cc:', 'bcc:'].includes(operator);

function valuesOf(operator: string, { folders, now }: Known): (readonly [value: string, hint?: string])[] {
  const ago = (days: number): string => {
    const then = new Date(now.getFullYear(), now.getMonth(), now.getDate() - days);
    return `${then.getFullYear()}/${then.getMonth() + 1}/${then.getDate()}`;
  };
  const { operators, anywhere, dates } = words.list;
  switch (operator) {
    case '':
      return Object.entries(operators);
    case 'has:':
      return [['attachment']];
    case 'is:':
      return [['unread'], ['read'], ['flagged'], ['answered'], ['unanswered'], ['draft']];
    case 'in:':
      return [['anywhere', anywhere], ...folders.map((name) => [name] as const)];
    case 'after:':
    case 'before:':
      return [
        [ago(7), dates.week],
        [ago(30), dates.month],
        [ago(365), dates.year],
      ];
    default:
      return isAddressOperator(operator) ? [['me']] : [];
  }
}

/** An operator still needs its value, and after a whole term the next one can follow. */
export const completed = ({ before }: LastTerm, { term }: Suggestion): string =>
  before + term + (term.endsWith(':') ? '' : ' ');

export const hasTerm = (text: string, term: string): boolean => text.split(' ').includes(term);

/** A new term goes in front, where an open quote cannot swallow it. */
export function withTerm(text: string, term: string, on: boolean): string {
  const rest = text.split(' ').filter((each) => each !== term);
  return (on ? [term, ...rest] : rest).join(' ').trim();
}
