/** The day for which a shorter keeping time waits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsKind } from '../../../../actors/base/settings/settings.ts';
import { settingsRestore } from '../../../../actors/base/settings/waiting.ts';
import { settingCatalogue } from '../../../../app/catalogues.ts';
import { dayMs, hourMs } from '../../../../runtime/base/durations.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

function world(key = 'heldMail.retention') {
  const bench = new ActorBench(settingsKind(settingCatalogue), { key: 'cluster' });
  return {
    bench,
    set: (value: string | null, isDelayed = true) => bench.ask({ kind: 'set', key, value, isDelayed }),
    after(hours: number): string {
      bench.advance(hours * hourMs);
      return settingCatalogue.formatSetting(key, bench.query({ kind: 'all' })[key]!.value);
    },
  };
}

void test('each shortening waits a full day, a repeated one no longer, and its start is announced until it is spread', () => {
  const { bench, set, after } = world();
  set('2d');
  assert.equal(after(23), '14 days');
  set('1h');
  assert.equal(after(23), '14 days');
  assert.equal(set('1h').changed, false);
  assert.deepEqual([after(1), bench.announcements], ['1 hour', 1]);

  bench.ask({ kind: 'spread', key: 'heldMail.retention' });
  assert.deepEqual([after(1), bench.announcements, bench.timers.size], ['1 hour', 1, 0]);
});

void test('setting it back ends the wait, a longer value needs none, and the wait can be skipped', () => {
  const { set, after } = world();
  set('1h');
  set(null);
  assert.equal(after(48), '14 days');
  set('30d');
  set(null);
  assert.equal(after(0), '30 days');
  assert.deepEqual([set(null, false).changed, after(0)], [true, '14 days']);
});

void test('neither an unconfirmed jump of the clock nor a restore ends the wait', async () => {
  const { bench, set, after } = world();
  set('1h');
  bench.jump(30 * dayMs);
  assert.equal(after(1), '14 days');

  await settingsRestore.actor(bench.restoredActor());
  bench.confirmTime();
  assert.deepEqual([after(23), after(2)], ['14 days', '1 hour']);
});

void test('each tier of backups keeps the larger number meanwhile, also for a target that followed the first', () => {
  const { bench, set, after } = world('backup.second.keep');
  set('daily=30');
  assert.equal(after(0), 'daily=30,weekly=4,monthly=12');
  set('same');
  assert.deepEqual([after(0), bench.query({ kind: 'waiting' })], ['same', []]);
  set('all');
  set('daily=1');
  assert.equal(after(0), 'all');
});

void test('minutes that look like months are named, but only for a long-lived setting', () => {
  assert.match(settingCatalogue.settingWarning('mailbox.keepDeleted', '6M')!, /6 minutes; for months write 180d/);
  assert.throws(() => settingCatalogue.parseSetting('audit.keep', '12m'), /for months write 360d/);
  for (const key of ['backup.every', 'greylist.delay', 'heldMail.bytesMax', 'relay.user'])
    assert.equal(settingCatalogue.settingWarning(key, '5m'), null);
});
