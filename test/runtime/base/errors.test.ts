import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OperationError, problemOf, refused } from '../../../runtime/base/errors.ts';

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
