import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { folded } from '../../../../../actors/user-data/search/fold.ts';
import { ngramFilterOf, mayContain, placesOf } from '../../../../../actors/edge/imap/search/ngram-filter.ts';

void test('marks allow every term that a text contains, however long the text is', () => {
  const text = fc.string({ unit: 'binary', maxLength: 200 });
  fc.assert(
    fc.property(text, text, text, fc.constantFrom(1, 50, 500), (before, term, after, times) => {
      const marks = ngramFilterOf(folded(`${before}${term}${after}`.repeat(times)));
      const whole = folded(`${before}${term}${after}`);
      for (const part of [whole, whole.slice(1, -1), whole.slice(3, 8)]) assert.ok(mayContain(marks, placesOf(part)));
    }),
    { numRuns: 100 },
  );
});

void test('marks rule out most terms that are not there', () => {
  const words = Array.from({ length: 1_500 }, (_, i) => `w${(i * 7_919) % 10_007}`);
  const marks = ngramFilterOf(words.join(' '));
  const others = Array.from({ length: 1_000 }, (_, i) => `q${i}zebra`);
  assert.ok(others.filter((term) => mayContain(marks, placesOf(term))).length < 10);
  assert.ok(marks.byteLength <= 4_096);
});
