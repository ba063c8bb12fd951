import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localParts, ShapedBench } from '../../../support/shaping-bench.ts';

const provider = (policy: ConstructorParameters<typeof ShapedBench>[0]) => new ShapedBench(policy, 'mx:big.example');

void test('waiting domains get the slot in turn, and a newcomer cannot pass them', () => {
  const site = provider({ concurrency: 1 });
  const { place } = site.borrow('z.example', 'bulk');
  for (const domain of ['y.example', 'x.example']) {
    site.advance(1);
    assert.equal(site.borrow(domain, 'bulk').place, null);
  }
  assert.equal(site.borrow('z.example', 'bulk', place).mails, 1, 'within its time slice');
  site.advance(2_000);
  assert.deepEqual(site.borrow('z.example', 'bulk', place), { place, mails: 0 });
  site.lend('z.example', 0, place);
  assert.deepEqual(site.called(), ['y.example']);
  assert.equal(site.borrow('new.example', 'bulk').mails, 0);
  assert.equal(site.borrow('y.example', 'bulk').mails, 1);
  assert.equal(site.query({ kind: 'shaping' }).waiting, 3);
});

void test('a bulk dialogue yields at once to a domain with transactional mail', () => {
  const site = provider({ concurrency: 1 });
  const { place } = site.borrow('a.example', 'bulk');
  site.borrow('b.example', 'bulk');
  site.advance(1);
  site.borrow('c.example', 'transactional');
  assert.equal(site.borrow('a.example', 'bulk', place).mails, 0);
  site.lend('a.example', 0, place);
  assert.deepEqual(site.called(), ['c.example']);
  assert.equal(site.borrow('b.example', 'bulk').mails, 0);
  assert.equal(site.borrow('c.example', 'transactional').mails, 1);
});

void test('a borrower that does not answer its call is passed over', () => {
  const site = provider({ concurrency: 1 });
  const { place } = site.borrow('a.example', 'bulk');
  site.borrow('gone.example', 'transactional');
  site.borrow('b.example', 'bulk');
  site.lend('a.example', 0, place);
  site.advance(1_000);
  assert.deepEqual(site.called(), ['gone.example', 'b.example']);
  assert.equal(site.borrow('b.example', 'bulk').mails, 1);
});

void test('a repeated refusal writes nothing, and a request without due mail does not wait', () => {
  const site = provider({ concurrency: 1 });
  site.borrow('a.example', 'bulk');
  site.borrow('b.example', 'bulk');
  site.borrow('b.example', 'bulk');
  assert.equal(site.rowsWritten, 0);
  site.borrow('c.example', 'none');
  assert.equal(site.query({ kind: 'shaping' }).waiting, 1);
});

void test('50 domains that only answer calls use the whole rate, and share it evenly', () => {
  const site = provider({ concurrency: 5, perMinute: 1_200 });
  const sent = new Map(Array.from({ length: 50 }, (_, i) => [`d${i}.example`, 0]));
  const serve = (domain: string): void => {
    const { place, mails } = site.borrow(domain, 'bulk', null, 5);
    sent.set(domain, sent.get(domain)! + mails);
    if (place === null) return;
    site.lend(domain, 0, place);
    serve(domain);
  };
  for (const domain of sent.keys()) serve(domain);
  sent.set('d0.example', 0);
  for (let step = 0; step < 600; step++) {
    site.advance(100);
    for (const domain of site.called()) serve(domain);
  }
  const counts = [...sent.values()];
  const total = counts.reduce((sum, count) => sum + count);
  assert.ok(total >= 1_180 && total <= 1_200, `${total} in a minute`);
  assert.ok(Math.min(...counts) >= 15 && Math.max(...counts) <= 30, counts.join());
});

void test("a site's own transactional mail takes a slot from its lanes", () => {
  const site = new ShapedBench({ concurrency: 1 });
  const { place } = site.borrow('example.net/2', 'bulk');
  site.sendFrom('reset', 'transactional');
  assert.equal(site.borrow('example.net/2', 'bulk', place).mails, 0);
  const before = site.announcements;
  site.lend('example.net/2', 0, place);
  assert.ok(site.announcements > before);
  assert.equal(site.borrow('example.net/2', 'bulk').mails, 0);
  assert.deepEqual(localParts(site.begin()), ['reset1']);
});

void test("a site's own bulk mail yields to a lane's transactional mail", () => {
  const site = new ShapedBench({ concurrency: 1 });
  site.sendFrom('news', 'bulk', 9);
  const work = site.begin(1);
  site.borrow('example.net/2', 'transactional');
  assert.equal(site.end(work, 'delivered', 5).dialogue, null);
  assert.deepEqual(site.called(), ['example.net/2']);
  assert.equal(site.begin().dialogue, null);
  assert.equal(site.borrow('example.net/2', 'transactional').mails, 1);
});

void test("a site's own mail that no courier takes does not starve its borrowers", () => {
  const site = new ShapedBench({ concurrency: 1 });
  const { place } = site.borrow('example.net/2', 'bulk');
  site.sendFrom('reset', 'transactional');
  site.borrow('example.net/3', 'bulk');
  site.lend('example.net/2', 0, place);
  site.advance(1_000);
  assert.equal(site.borrow('example.net/3', 'bulk').mails, 1);
  assert.equal(site.begin().dialogue, null);
  assert.equal(site.query({ kind: 'shaping' }).waiting, 1, 'it waits again once a courier asks');
});
