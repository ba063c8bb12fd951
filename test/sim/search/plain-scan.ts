/** Random mail and conditions, and a scan that judges them by the values from which the mail was written. It shares only `searchForm`. */
import type { Message } from '../../../actors/user-data/mailbox/protocol.ts';
import type { SortCriterion } from '../../../actors/user-data/search/engine/order.ts';
import { searchForm } from '../../../actors/user-data/search/fold.ts';
import type { Condition } from '../../../actors/user-data/search/index-types.ts';
import type { Dice } from '../../../library/simulator/random.ts';

const words =
  'invoice voice Straße strasse Łódź CAFÉ cafeteria 請求書を送ります 請求 ภาษาไทย x-ray 12.50 a@b.example 🙂 Привет أحمد احمـد ۱۲٫۵۰ ב־12 on'.split(
    ' ',
  );
const topics = ['apples', 'Budget', 'budget plan', 'invoice', 'Zebra'];
const people = [
  ['Zoe', 'ann'],
  ['Max', 'bob'],
  ['ada', 'Cid'],
  ['Max', 'voice'],
] as const;
const sortKeys = ['arrival', 'date', 'size', 'subject', 'from', 'to', 'cc', 'displayFrom', 'displayTo'] as const;
export const flagNames = ['\\Seen', '\\Flagged', 'work'];

export const drawSeconds = (dice: Dice): number => 1_700_000_000 + dice.whole(0, 20) * 30_000;
const drawPhrase = (dice: Dice, length: number): string => Array.from({ length }, () => dice.pick(words)).join(' ');

export type Sample = ReturnType<typeof drawSample>;
export type Scanned = Message & { readonly sample: Sample; readonly position: number };

export function drawSample(dice: Dice, serial: number) {
  const ownWord = `only${serial}here`;
  const [topic, from, to] = [dice.pick(topics), dice.pick(people), dice.pick(people)];
  const cc = dice.chance(0.3) ? dice.pick(people) : null;
  const date = dice.chance(0.8) ? drawSeconds(dice) : null;
  const [isReply, isHtml] = [dice.chance(0.3), dice.chance(0.3)];
  const address = ([name, local]: readonly string[]): string => `${name} <${local}@example.org>`;
  const fields: Record<string, string> = {
    subject: `${isReply ? 'Re: ' : ''}${topic}`,
    from: address(from),
    to: address(to),
    ...(cc && { cc: address(cc) }),
    ...(date !== null && { date: new Date(date * 1_000).toUTCString() }),
    ...(dice.chance(0.5) && { 'x-note': drawPhrase(dice, 2) }),
    'message-id': `<${ownWord}@example.org>`,
    'content-type': `text/${isHtml ? 'html' : 'plain'}; charset=utf-8`,
  };
  const header = Object.entries(fields)
    .map(([name, value]) => `${name}: ${value}\r\n`)
    .join('');
  const content = `${drawPhrase(dice, dice.whole(0, 12))} ${ownWord}`;
  const raw = Buffer.from(`${header}\r\n${isHtml ? `<p>${content.replaceAll('ß', '&szlig;')}</p>` : content}\r\n`);
  const keys = { subject: topic, from: from[1], to: to[1], cc: cc?.[1] ?? '', displayFrom: from[0], displayTo: to[0] };
  return { raw, ownWord, fields, keys, date, isReply, texts: { header, content, attachment: '' } };
}

function drawTerm(dice: Dice, source: string): string {
  const characters = Array.from(dice.chance(0.7) ? source : drawPhrase(dice, 2));
  const from = dice.whole(0, characters.length - 1);
  const term =
    characters
      .slice(from, from + dice.whole(1, 14))
      .join('')
      .trim() || 'voice';
  return dice.chance(0.3) ? term.toUpperCase() : term;
}

export function drawCondition(dice: Dice, messages: readonly Scanned[], depth = 0): Condition {
  const message = dice.pick(messages);
  const inner = (): Condition => drawCondition(dice, messages, depth + 1);
  if (depth < 3 && dice.chance(0.4)) {
    const kind = dice.pick(['and', 'or', 'not'] as const);
    if (kind === 'not') return { kind, condition: inner() };
    return { kind, conditions: Array.from({ length: dice.whole(1, 3) }, inner) };
  }
  const common = ['text', 'text', 'header', 'range'] as const;
  const kind = dice.pick([...common, ...common, 'emailId', 'threadId', 'flag', 'folder', 'position'] as const);
  if (kind === 'text') {
    const fields = dice.some(['content', 'header', 'attachment'] as const, dice.whole(1, 3));
    return { kind, fields, text: drawTerm(dice, message.sample.texts.content) };
  }
  if (kind === 'header') {
    const field = dice.pick(['subject', 'from', 'to', 'cc', 'bcc', 'message-id', 'x-note']);
    return { kind, field, text: dice.chance(0.2) ? '' : drawTerm(dice, message.sample.fields[field] ?? 'max') };
  }
  if (kind === 'range') {
    const column = dice.pick(['arrival', 'date', 'size', 'saved', 'isReply'] as const);
    const bounds = [numbersOf(message)[column]!, numbersOf(dice.pick(messages))[column]!];
    return { kind, column, min: Math.min(...bounds), max: Math.max(...bounds) };
  }
  if (kind === 'flag') return { kind, flag: dice.pick(flagNames) };
  if (kind === 'folder') return { kind, folderIds: [message.folderId] };
  return kind === 'position' ? { kind, test: (at) => at % 2 === 0 } : { kind, id: message[kind] };
}

export const drawCriteria = (dice: Dice): SortCriterion[] =>
  dice.some(sortKeys, dice.whole(1, 3)).map((key) => ({ key, isReverse: dice.chance(0.5) }));

function numbersOf({ internalDateMs, savedMs, sizeBytes, sample }: Scanned): Record<string, number> {
  const arrival = internalDateMs / 1_000;
  const saved = Math.floor(savedMs! / 1_000);
  return { arrival, saved, date: sample.date ?? arrival, size: sizeBytes, isReply: Number(sample.isReply) };
}

export function matches(message: Scanned, condition: Condition): boolean {
  const has = (text: string | undefined, term: string): boolean =>
    text !== undefined && searchForm(text).includes(searchForm(term));
  switch (condition.kind) {
    case 'and':
      return condition.conditions.every((inner) => matches(message, inner));
    case 'or':
      return condition.conditions.some((inner) => matches(message, inner));
    case 'not':
      return !matches(message, condition.condition);
    case 'text':
      return condition.fields.some((field) => has(message.sample.texts[field], condition.text));
    case 'header':
      return has(message.sample.fields[condition.field], condition.text);
    case 'range': {
      const value = numbersOf(message)[condition.column]!;
      return condition.min <= value && value <= condition.max;
    }
    case 'flag':
      return message.flags.includes(condition.flag);
    case 'folder':
      return condition.folderIds.includes(message.folderId);
    case 'position':
      return condition.test(message.position);
    case 'emailId':
    case 'threadId':
      return message[condition.kind] === condition.id;
  }
}

export function sortedBy(messages: readonly Scanned[], criteria: readonly SortCriterion[]): Scanned[] {
  const valueOf = (message: Scanned, key: string): number | string =>
    numbersOf(message)[key] ?? message.sample.keys[key as keyof Sample['keys']].toUpperCase();
  return messages.toSorted((a, b) => {
    const by = criteria.find(({ key }) => valueOf(a, key) !== valueOf(b, key));
    if (by === undefined) return 0;
    const isLess = valueOf(a, by.key) < valueOf(b, by.key);
    return isLess === by.isReverse ? 1 : -1;
  });
}
