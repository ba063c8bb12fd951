import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { respell, stemOf, vocabularyOf } from '../../../../../actors/edge/http/help/spelling.ts';

const topics = ['password', 'calendar', 'quarantine', 'certificate', 'forward', 'mailing', 'list', 'backup'];
const vocabulary = vocabularyOf('the filler of a sentence', topics.join(' '));

const anyWord = fc.stringMatching(/^[a-z]{1,14}$/);
const longTopic = fc.constantFrom(...topics.filter((topic) => topic.length > 6));

void test('spelling: a stem is the start of its word, and only a short word has one of under three letters', async () => {
  const property = fc.property(anyWord, fc.constantFrom('', 's', 'ed', 'ing', 'ies', 'ion', 'ly'), (start, ending) => {
    const word = start + ending;
    assert.ok(word.startsWith(stemOf(word)));
    assert.ok(stemOf(word).length >= Math.min(word.length, 3));
  });
  await fc.assert(property, { seed: 1 });
});

void test('spelling: the regular forms of a verb share one stem', async () => {
  const property = fc.property(fc.stringMatching(/^[a-z]{2,8}(?:ck|rd|rt|sh)$/), (verb) => {
    for (const ending of ['s', 'ed', 'ing']) assert.equal(stemOf(verb + ending), stemOf(verb));
  });
  await fc.assert(property, { seed: 1 });
});

void test('spelling: a word of the manual is never changed', async () => {
  const property = fc.property(fc.array(anyWord, { minLength: 1 }), (words) => {
    const known = vocabularyOf(words.join(' '), topics.join(' '));
    for (const word of words) assert.deepEqual(respell(word, known), [word]);
  });
  await fc.assert(property, { seed: 1 });
});

void test('spelling: one added, missing, wrong or swapped letter after the first is corrected', async () => {
  const property = fc.property(longTopic, fc.nat(), fc.constantFrom('j', 'x', 'z'), (topic, position, letter) => {
    const at = 1 + (position % (topic.length - 2));
    const start = topic.slice(0, at);
    const typos = [
      start + letter + topic.slice(at),
      start + topic.slice(at + 1),
      start + letter + topic.slice(at + 1),
      start + topic.charAt(at + 1) + topic.charAt(at) + topic.slice(at + 2),
    ];
    for (const typo of typos) assert.deepEqual(respell(typo, vocabulary).map(stemOf), [stemOf(topic)], typo);
  });
  await fc.assert(property, { seed: 1 });
});

void test('spelling: two joined topics are split, and a second pass changes nothing', async () => {
  const property = fc.property(
    fc.constantFrom(...topics),
    fc.constantFrom(...topics),
    anyWord,
    (first, second, other) => {
      for (const joint of ['', '-', '_'])
        assert.deepEqual(respell(first + joint + second, vocabulary), [first, second]);

      const once = respell(other, vocabulary);
      assert.deepEqual(
        once.flatMap((word) => respell(word, vocabulary)),
        once,
      );
    },
  );
  await fc.assert(property, { seed: 1 });
});

void test('spelling: a version digit is dropped from a topic, unless the manual has the word with it', () => {
  const known = vocabularyOf('oauth2', 'getmail oauth');
  assert.deepEqual(
    ['getmail6', 'oauth2', 'other6'].flatMap((word) => respell(word, known)),
    ['getmail', 'oauth2', 'other6'],
  );
});
