import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { anyOf, queryVocabulary, termsOf } from '../../../../../actors/edge/http/help/search-terms.ts';
import { synonyms } from '../../../../../actors/edge/http/help/synonyms.ts';

const topics = ['quota', 'alias', 'dkim', 'calendar', 'relay', 'sieve', 'greylisting', 'webhook'];
const vocabulary = queryVocabulary('', topics.join(' '));

const someTopics = fc.shuffledSubarray(topics, { minLength: 1 });
const read = (query: string): string[] => termsOf(query, vocabulary).map(({ typed }) => typed.source);

void test('search terms: any text gives at most eight distinct terms, and none matches an empty text', async () => {
  const piece = fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom(...topics, ..."\\.+*?([{|^$-_@'".split('')));
  const property = fc.property(fc.array(piece, { maxLength: 30 }), fc.constantFrom('', ' '), (pieces, joint) => {
    const terms = termsOf(pieces.join(joint), vocabulary);
    assert.ok(terms.length <= 8);
    assert.equal(new Set(terms.map(({ typed }) => typed.source)).size, terms.length);
    for (const term of terms) assert.equal(''.search(anyOf([term])), -1);
  });
  await fc.assert(property, { seed: 1 });
});

void test('search terms: case, punctuation and the frame of a request change nothing', async () => {
  const frame = fc.constantFrom('[Feature Request]', 'bug report:', 'How can I use', 'Question about the', '[SOLVED]');
  const property = fc.property(
    someTopics,
    frame,
    fc.constantFrom(', ', ' / ', ' and ', '? '),
    (words, start, joint) => {
      assert.deepEqual(read(`${start} ${words.join(joint).toUpperCase()}, please!`), read(words.join(' ')));
    },
  );
  await fc.assert(property, { seed: 1 });
});

void test('search terms: each term matches the word that it was made from', async () => {
  const property = fc.property(someTopics, (words) => {
    const terms = termsOf(words.join(' '), vocabulary);
    assert.deepEqual(
      terms.map(({ typed }) => words.find((word) => word.search(typed) === 0)),
      words,
    );
  });
  await fc.assert(property, { seed: 1 });
});

void test('search terms: each synonym finds the words of the manual that it stands for', () => {
  for (const [ours, theirs] of Object.entries(synonyms)) {
    for (const typed of theirs.split(', ')) {
      const pattern = anyOf(termsOf(typed, vocabulary));
      for (const word of ours.split(', ')) assert.ok(word.search(pattern) >= 0, `"${typed}" does not find "${word}".`);
    }
  }
});

void test('search terms: negations, sizes, sample addresses and a plus sign are read as words', () => {
  for (const [typed, meant] of [
    ["can't send", 'not send'],
    ['doesnt send', 'not send'],
    ['unable to send', 'not send'],
    ['stopped sending', 'not send'],
    ['quota of 50GiB', 'quota gb'],
    ['postmaster@example.org', 'postmaster address'],
    ['relay example.com', 'relay domain'],
    ['alias with a "+"', 'alias plus'],
  ] as const)
    assert.deepEqual(read(typed), read(meant), typed);
});

void test('search terms: the name of another server counts less than a vague word, and that less than a topic', () => {
  const [product, vague, topic] = termsOf('Mail-in-a-Box custom quota', vocabulary).map(({ weight }) => weight);
  assert.ok(product! < vague! && vague! < topic!);
});
