/** How a node follows the ACME certificates of the cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { acmeCertificates } from '../../app/acme-certificates.ts';
import type { TopicSources } from '../../app/topics.ts';
import { FakeClock } from '../support/fake-clock.ts';

type Settle = (outcome: object) => void;

function world() {
  const clock = new FakeClock();
  const listeners = new Map<string, () => void>();
  const asked: Settle[] = [];
  const published: string[][] = [];
  let enabled = 'false';
  const sources = {
    clock,
    engine: { watch: () => () => undefined },
    hints: {
      listen(kind: string, changed: () => void) {
        listeners.set(kind, changed);
        return () => listeners.delete(kind);
      },
    },
    router: {
      query({ kind }: { kind: string }, settle: Settle) {
        if (kind === 'settings') settle({ ok: true, answer: { 'acme.enabled': { value: enabled } } });
        else asked.push(settle);
      },
    },
  } as unknown as TopicSources;
  acmeCertificates(sources)((list) => published.push((list as { name: string }[]).map(({ name }) => name)));
  const setEnabled = (value: boolean): void => {
    enabled = String(value);
    listeners.get('settings')!();
  };
  return { clock, asked, published, setEnabled, hint: () => listeners.get('certificates')!() };
}

const answer = (name: string): object => ({ ok: true, answer: { revision: name, certificates: [{ name }] } });

void test('nothing is asked while ACME is off, and turning it off withdraws the certificates', () => {
  const { clock, asked, published, setEnabled } = world();
  clock.advance(600_000);
  assert.equal(asked.length, 0);
  setEnabled(true);
  asked[0]!(answer('a'));
  setEnabled(false);
  clock.advance(600_000);
  assert.deepEqual([asked.length, published], [1, [[], ['a'], []]]);
});

void test('a failed query keeps the certificates, a late answer is ignored, and a lost hint is made up for', () => {
  const { clock, asked, published, setEnabled, hint } = world();
  setEnabled(true);
  asked[0]!({ ok: false, error: { code: 'noLeader' } });
  clock.advance(2_000);
  hint();
  asked[2]!(answer('new'));
  asked[1]!(answer('old'));
  clock.advance(60_000);
  asked[3]!(answer('polled'));
  assert.deepEqual(published, [[], ['new'], ['polled']]);
});
