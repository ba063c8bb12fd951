/** Compares sender authentication with the real rspamd, on generated messages and DNS records. */
// Tier: long
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { requiresTool } from '../../drill/harness/tools.ts';
import { SeededRandom } from '../../drill/seeded-random.ts';
import { judge, type Sample, sampleOf, type Trait } from '../actors/inbound/inspect/authentication/samples.ts';
import {
  differences,
  hiddenPolicy,
  invalid,
  tolerated,
  weakPolicies,
} from '../actors/inbound/inspect/authentication/traits.ts';
import { type FakeDns, startFakeDns } from '../../drill/harness/fake-dns.ts';
import { atEnd } from '../support/process-place.ts';
import { wantsFreshSeeds } from '../support/seeds.ts';
import { ports, startAuthenticatingRspamd } from './content-filters.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

const mixturesCount = 1_000;
const groups = Object.values(tolerated);
const unusual = [...invalid, ...weakPolicies, ...Object.values(differences).flat()];
const methods = ['dkim', 'spf'] as const;
const suiting = (method: string, traits: readonly Trait[]): Trait[] =>
  traits.filter((trait) => (trait.method ?? method) === method);

/** Yields each trait alone, then with a failure at each name that Ringpost asks for, and then random mixtures. */
async function* inputs(random: SeededRandom): AsyncGenerator<readonly Trait[]> {
  for (const method of methods) {
    for (const trait of suiting(method, [...groups.flat(), ...unusual])) {
      yield [{ method }, trait];
      for (const failure of await failuresOf([{ method }, trait])) yield [{ method }, trait, failure];
    }
  }
  for (let i = 0; i < mixturesCount; i++) {
    const method = random.pick(methods);
    const chosen = [...groups.filter(() => random.isTrue(0.5)), random.isTrue(0.2) ? unusual : []];
    const traits: Trait[] = [{ method }, ...chosen.flatMap((group) => random.pickSome(suiting(method, group), 1))];
    if (random.isTrue(0.15)) traits.push({ forgery: random.pick(['credential', 'domain'] as const) });
    if (random.isTrue(0.25)) traits.push(...random.pickSome(await failuresOf(traits), 1));
    yield traits;
  }
}

async function failuresOf(traits: readonly Trait[]): Promise<Trait[]> {
  const { asked } = await judge(sampleOf(traits, 'shop.example'));
  return [...new Set(asked)].map((question) => ({ zone: { [question.replace('shop.example', '$ORG')]: 'SERVFAIL' } }));
}

async function passesRspamd(dns: FakeDns, { address, helo, sender, message, zone }: Sample): Promise<boolean> {
  dns.zone.clear();
  for (const [question, answer] of zone) dns.zone.set(question, answer);
  const headers = { Ip: address, Helo: helo, From: `<${sender}>` };
  const response = await fetch(`http://127.0.0.1:${ports.rspamd}/checkv2`, { method: 'POST', headers, body: message });
  return 'DMARC_POLICY_ALLOW' in (await response.json()).symbols;
}

function documentedReason(
  traits: readonly Trait[],
  { zone, fromDomain, helo }: Sample,
  outcome: string,
): string | undefined {
  if (outcome === 'tryLater' && helo !== fromDomain && zone.get(`TXT _dmarc.${fromDomain}`) === 'SERVFAIL')
    return hiddenPolicy;
  return Object.entries(differences).find(([, listed]) => listed.some((trait) => traits.includes(trait)))?.[0];
}

void test(
  'mail that rspamd authenticates is authenticated, apart from the documented differences',
  requiresTool('ip', 'rspamd'),
  async (t) => {
    assert.equal(process.env['RINGPOST_TEST_OWN_NETWORK'], '1', 'this test needs root, for a network namespace');
    const dns = await startFakeDns();
    atEnd(t, () => dns.stop());
    await startAuthenticatingRspamd(t, dns.address);
    const seed = wantsFreshSeeds ? randomInt(2 ** 31) : 1;
    const random = new SeededRandom(seed);
    const counts = { all: 0, both: 0, neither: 0, onlyRingpost: 0, onlyRspamd: 0 };
    const reasons = new Set<string>();
    const unexpected: string[] = [];
    for await (const traits of inputs(random)) {
      // A new domain each time, because rspamd caches keys and SPF records.
      const sample = sampleOf(traits, `shop${counts.all++}.example`);
      for (const [question, answer] of sample.zone) {
        if (typeof answer !== 'string') sample.zone.set(question, random.pickSome(answer, answer.length));
      }
      const [isPass, { outcome }] = await Promise.all([passesRspamd(dns, sample), judge(sample)]);
      const description = JSON.stringify([outcome, ...traits]);
      if (outcome === 'authenticated') {
        counts[isPass ? 'both' : 'onlyRingpost']++;
        if (traits.some(({ forgery }) => forgery !== undefined)) unexpected.push(description);
      } else if (isPass) {
        counts.onlyRspamd++;
        const reason = documentedReason(traits, sample, outcome);
        if (reason === undefined) unexpected.push(description);
        else reasons.add(reason);
      } else counts.neither++;
    }
    t.diagnostic(JSON.stringify({ seed, ...counts }));
    assert.equal(unexpected.length, 0, unexpected.join('\n'));
    assert.ok(counts.both > counts.all / 3, 'rspamd authenticated too little for a comparison');
    const manual = readFileSync(new URL('../../docs/mail/sender-authentication.md', import.meta.url), 'utf8');
    const rows = /^\| not accepted.*\n.*\n((?:\|.*\n)+)/m.exec(manual)![1]!.trim().split('\n');
    assert.deepEqual(reasons, new Set(rows.map((row) => row.split('|')[1]!.trim())));
  },
);
