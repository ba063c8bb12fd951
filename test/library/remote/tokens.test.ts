/** The entries of `clients.tokens`. No mistake in one may leave its token with more rights. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AcceptedTokens, keyOf } from '../../../library/remote/tokens.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { notebook } from '../fixtures/notebook.ts';

const token = 'a'.repeat(32);
const other = 'b'.repeat(32);

function accepting(entries: readonly unknown[]) {
  const tokens = new AcceptedTokens(entries as never, new FakeClock());
  return { read: () => tokens.read(), limitsOf: (given: string) => tokens.limitsFor(keyOf(given).identity) };
}

void test('client tokens: kinds are definitions or names, and an empty list allows none', async () => {
  const { read, limitsOf } = accepting([
    { token, kinds: ['order', notebook], readOnly: true },
    { token, kinds: ['notebook', 'order'], readOnly: true },
    { token: other, kinds: [] },
  ]);
  await read();
  assert.deepEqual(limitsOf(token), { kinds: ['notebook', 'order'], readOnly: true });
  assert.deepEqual(limitsOf(other), { kinds: [], readOnly: false });
});

void test('client tokens: a doubtful entry revokes its token, and only that', async () => {
  const mistakes = [
    [{ token, readonly: true }],
    [{ token, kind: ['order'] }],
    [{ token, [token]: true }],
    [{ token, readOnly: 'true' }],
    [{ token, readOnly: undefined }],
    [{ token, kinds: 'order' }],
    [{ token, kinds: undefined }],
    [{ token, kinds: null }],
    [{ token, kinds: ['*'] }],
    [{ token, kinds: [undefined] }],
    [{ tokens: token }],
    [[token]],
    [token, { token, readOnly: true }],
    [{ token, readOnly: true }, token],
    [{ token, readonly: true }, token],
  ];
  for (const entries of mistakes) {
    const { read, limitsOf } = accepting([...entries, other]);
    await assert.rejects(read(), { code: 'badClientToken', message: /^(?!.*a{32})/s }, JSON.stringify(entries));
    assert.equal(limitsOf(token), null);
    assert.deepEqual(limitsOf(other), { kinds: null, readOnly: false });
  }
});
