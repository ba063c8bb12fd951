/** Each tolerated mistake lets honest mail through, and lets no forgery through. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { addressAfterName } from '../../../../../actors/mail/address-list.ts';
import { addressesOf } from '../../../../../actors/mail/lenient-addresses.ts';
import { judge, sampleOf, type Trait } from './samples.ts';
import { differences, hostTerms, invalid, spf, tolerated } from './traits.ts';

const outcomeOf = async (...traits: Trait[]): Promise<string> => (await judge(sampleOf(traits))).outcome;
const withMethods = (traits: readonly Trait[]): Trait[] =>
  traits.flatMap((trait): Trait[] => (trait.method === undefined ? [trait, { ...trait, method: 'spf' }] : [trait]));
const textOf = (...pieces: string[]): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...pieces), maxLength: 8 });

for (const [group, traits] of Object.entries(tolerated)) {
  void test(`leniency: ${group}: honest mail passes, and the wrong key, host or domain is refused`, async () => {
    const wrong: unknown[] = [];
    for (const trait of withMethods(traits)) {
      for (const forgery of [null, 'credential', 'domain'] as const) {
        const outcome = await outcomeOf(trait, { forgery });
        if (outcome !== (forgery === null ? 'authenticated' : 'refuse'))
          wrong.push(JSON.stringify([outcome, forgery, trait]));
      }
    }
    assert.deepEqual(wrong, []);
  });
}

void test('leniency: what would help a forger is refused, or deferred if a lookup failed', async () => {
  for (const trait of withMethods([...invalid, ...Object.values(differences).flat()])) {
    const expected = Object.values(trait.zone ?? {}).includes('SERVFAIL') ? 'tryLater' : 'refuse';
    assert.equal(await outcomeOf(trait), expected, JSON.stringify(trait));
  }
});

void test('leniency: a failed lookup that honest mail does not need defers only forgeries', async () => {
  for (const trait of [
    spf('include:down.$ID $NET -all', { 'TXT down.$ID': 'SERVFAIL' }),
    spf('mistake a $NET -all', { 'A $ID': 'SERVFAIL' }),
    { ...spf('a $NET -all', { 'A $ID': 'SERVFAIL' }), identity: 'em_1.$ORG' },
    { fromDomain: 'a.b.$ORG', zone: { 'TXT _dmarc.b.$ORG': 'SERVFAIL' } },
    { fromDomain: 'a.$ORG', zone: { 'TXT _dmarc.example': 'SERVFAIL' } },
  ] satisfies Trait[]) {
    assert.deepEqual(
      [await outcomeOf(trait), await outcomeOf(trait, { forgery: 'credential' })],
      ['authenticated', 'tryLater'],
    );
  }
});

void test('leniency: a failed lookup does not turn a protected address into a display name', async () => {
  const outcomeFor = (policy: string): Promise<string> =>
    outcomeOf({
      method: 'spf',
      from: 'ceo@bank.example <x@$FROM>',
      zone: {
        'TXT $ID': 'SERVFAIL',
        'TXT _dmarc.$ORG': ['v=DMARC1; p=none'],
        'TXT _dmarc.bank.example': [`v=DMARC1; p=${policy}`],
      },
    });
  assert.deepEqual(await Promise.all(['reject', 'quarantine', 'none'].map(outcomeFor)), [
    'tryLater',
    'tryLater',
    'accept',
  ]);
});

void test('leniency: customers of one public suffix are not aligned', async () => {
  for (const suffix of ['co.uk', 'github.io']) {
    const zone = { 'TXT _dmarc.$FROM': ['v=DMARC1; p=reject'] };
    assert.equal(await outcomeOf({ fromDomain: `a.${suffix}`, identity: `b.${suffix}`, zone }), 'refuse');
  }
});

void test('leniency: a selector cannot lead out of the signing domain', async () => {
  for (const end of ['\0', '\\', '#', ' x'])
    assert.equal(await outcomeOf({ selector: `s.other.example${end}` }), 'refuse');
});

void test('leniency: SPF looks up 30 terms at most, and each name once', async () => {
  const { asked } = await judge(sampleOf([spf(`${hostTerms(100)} -all`)]));
  assert.equal(asked.filter((question) => question.startsWith('A h')).length, 30);
});

void test('leniency: no malformed record or tag admits the wrong key or host', async () => {
  const trait = fc.oneof(
    textOf('$NET', 'all', 'a', 'include:', 'redirect=', '$ID', '%{', ' ', ' ', '-', '+', '/', ',').map((text) =>
      spf(`mistake ${text}`),
    ),
    textOf('p=', '$KEY', '$OLD', 's=', 'k=', ';', '=', '"', ' ', 'é').map((text): Trait => ({ keyRecords: [text] })),
    textOf(';l=', ';t=', ';x=', ';b=', ';i=', ';d=', ';s=', '-', '.', '1', 'e99', '@').map(
      (text): Trait => ({ tags: ['; bh=', `;${text}; bh=`] }),
    ),
  );
  const isRefused = fc.property(trait, async (each) => (await outcomeOf(each, { forgery: 'credential' })) === 'refuse');
  await fc.assert(isRefused, { numRuns: 200 });
});

void test('leniency: IMAP shows no other address than the one after a name with an @', async () => {
  const text = textOf('ceo@bank.example', 'Eve', ' ', ...'@<>"\\,:;()[]'.split(''));
  const agrees = fc.property(text, (name) => {
    const value = `${name} <a@shop.example>`;
    fc.pre(addressAfterName(value) !== null);
    const shown = addressesOf(value).flatMap(({ mailbox, host }) => (host ? `${mailbox}@${host}` : []));
    assert.deepEqual(shown, [addressAfterName(value)]);
  });
  await fc.assert(agrees, { numRuns: 300 });
  assert.equal(addressAfterName('[(](ceo@bank.example) <a@shop.example>'), null);
});
