import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Searchable } from '../../../../../actors/edge/http/help/ranking.ts';
import { indexOf, search } from '../../../../../actors/edge/http/help/search.ts';

type Section = Partial<Searchable>;

/** Lists the worse section first, so that a tie fails. */
function assertRanks(query: string, sections: { better: Section; worse: Section; others?: Section[] }): void {
  const { better, worse, others = [] } = sections;
  const entries = [worse, better, ...others].map((section, at) => ({
    url: ['worse', 'better'][at] ?? 'other',
    page: `${at}`,
    title: '',
    labels: '',
    text: '',
    weight: 1,
    ...section,
  }));
  const urls = search(indexOf(entries), query).hits.map(({ url }) => url);

  assert.deepEqual(
    urls.filter((url) => url !== 'other'),
    ['better', 'worse'],
    query,
  );
}

const copies = (count: number, section: Section): Section[] => Array.from({ length: count }, () => section);

void test('ranking: one whole phrase counts more than the same words in several phrases', () => {
  assertRanks('quota alias', {
    better: { keywords: 'alias quota, dkim relay' },
    worse: { keywords: 'alias dkim, relay quota' },
  });
});

void test('ranking: a name loses for each word that the query lacks, but not for a filler', () => {
  assertRanks('quota', { better: { title: 'What is the quota' }, worse: { title: 'Domain quota' } });
});

void test('ranking: a word in several phrases counts more than a word in one', () => {
  assertRanks('quota', { better: { keywords: 'domain quota, user quota' }, worse: { keywords: 'domain quota, user' } });
});

void test('ranking: a negation belongs to the word that follows it', () => {
  const sending = { keywords: 'cannot send, receive' };
  const receiving = { keywords: 'cannot receive, send' };
  assertRanks("I can send but can't receive", { better: receiving, worse: sending });
  assertRanks('Receiving works, unable to send', { better: sending, worse: receiving });
});

void test('ranking: the typed word counts more than its synonym', () => {
  assertRanks('erase', { better: { title: 'Erase' }, worse: { title: 'Delete' } });
});

void test('ranking: a rare word in the text does not outweigh a common topic in a name', () => {
  assertRanks('bounce handshake', {
    better: { title: 'Bounces' },
    worse: { text: 'handshake' },
    others: [...copies(40, { text: 'bounce' }), ...copies(2_000, {})],
  });
});

void test('ranking: two of the terms count more than many repeats of one', () => {
  assertRanks('quota alias', { better: { text: 'alias, and its quota' }, worse: { text: 'quota '.repeat(8) } });
});
