import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkDane, isUsable } from '../../../../../actors/delivery/courier/policy/dane-match.ts';
import { issue, type Issued, tlsaOf } from '../../../../support/certificate-authority.ts';

const host = 'mx.there.example';

function recordOf(text: string) {
  const [usage, selector, matchingType, hex = ''] = text.split(' ');
  const certificate = Buffer.from(hex, 'hex');
  return { usage: Number(usage), selector: Number(selector), matchingType: Number(matchingType), certificate };
}

const verdict = (chain: readonly Issued[], ...records: string[]): string =>
  checkDane(
    chain.map(({ own }) => own),
    records.map(recordOf),
    [host],
    2e12,
  )?.type ?? 'match';

void test('DANE-EE matches by every selector and digest, whatever the name and dates', async () => {
  const [leaf, other] = await Promise.all([issue('any.name', { isExpired: true }), issue(host)]);
  for (const fields of ['3 0 0', '3 0 1', '3 0 2', '3 1 0', '3 1 1', '3 1 2']) {
    assert.equal(verdict([leaf], tlsaOf(fields, other), tlsaOf(fields, leaf)), 'match', fields);
    assert.equal(verdict([other, leaf], tlsaOf(fields, leaf)), 'validation-failure', fields);
  }
});

void test('DANE-TA needs a signed path to the anchor, the name and valid dates', async () => {
  const root = await issue('root', { isCa: true });
  const middle = await issue('middle', { by: root, isCa: true, pathLength: 0, permitted: 'there.example' });
  const leaf = await issue(host, { by: middle });
  const anchor = tlsaOf('2 0 1', root);
  assert.equal(verdict([leaf, middle, root], anchor), 'match');
  assert.equal(verdict([leaf, middle], tlsaOf('2 1 1', middle)), 'match');
  assert.equal(verdict([leaf, middle], '2 1 0 00', tlsaOf('2 1 0', root)), 'match');
  assert.equal(verdict([leaf, middle], anchor), 'validation-failure');
  const under = async (by: Issued, name = host, isExpired = false) => [await issue(name, { by, isExpired }), by];
  assert.equal(verdict([...(await under(middle, '*.there.example')), root], anchor), 'match');
  assert.equal(verdict(await under(root, 'other.example'), anchor), 'certificate-host-mismatch');
  assert.equal(verdict(await under(root, host, true), anchor), 'certificate-expired');

  const [forged] = await under(await issue('root', { isCa: true }));
  assert.equal(verdict([forged!, root], anchor), 'validation-failure');
  const customer = await issue('customer.example', { by: root });
  assert.equal(verdict([...(await under(customer)), root], anchor), 'validation-failure');
  const tooDeep = await issue('deep', { by: middle, isCa: true });
  assert.equal(verdict([...(await under(tooDeep)), middle, root], anchor), 'certificate-not-trusted');
  const restricted = await issue('restricted', { by: root, isCa: true, permitted: 'here.example' });
  assert.equal(verdict([...(await under(restricted)), root], anchor), 'certificate-not-trusted');
});

void test('PKIX usages, unknown parameters and digests of the wrong length are unusable', () => {
  const digest = 'ab'.repeat(32);
  const usable = ['3 1 1', '2 0 1', '0 0 1', '1 1 1', '4 1 1', '3 2 1', '3 1 3', '3 1 2'].filter((fields) =>
    isUsable(recordOf(`${fields} ${digest}`)),
  );
  assert.deepEqual(usable, ['3 1 1', '2 0 1']);
});
