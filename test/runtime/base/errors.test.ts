import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fallback, OperationError, problemOf, refused, tryLater } from '../../../runtime/base/errors.ts';

void test('an error carries its remedy as a field and at the end of its text', () => {
  const { data } = refused('nodeIsUp', { problem: 'n2 is running. Fix: is in its name.', fix: 'stop n2.' });
  assert.equal(data.text, 'n2 is running. Fix: is in its name. Fix: stop n2.');
  assert.equal(new OperationError(data).data.fix, 'stop n2.');
  assert.equal(problemOf(data), 'n2 is running. Fix: is in its name.');
});

void test('an error without the field is shown as it is', () => {
  const { data } = refused('nodeIsUp', 'n2 is running. Stop it');
  assert.deepEqual(data, { code: 'nodeIsUp', transient: false, text: 'n2 is running. Stop it' });
  assert.equal(problemOf(data), data.text);
});

void test('a fallback takes only the operating errors that it names, and never a bug', () => {
  const unknown = refused('unknownActorKind', 'Unknown.');
  const unavailable = tryLater('noLeader', 'No leader.');
  const bug = Object.assign(new TypeError('bug'), { code: 'unknownActorKind' });

  const named = fallback([], 'unknownCommand', 'unknownActorKind');
  assert.deepEqual(named(unknown), []);
  assert.throws(() => named(unavailable), unavailable);
  assert.throws(() => named(bug), bug);

  assert.equal(fallback(null)(unavailable), null);
  assert.throws(() => fallback(null)(bug), bug);
});
