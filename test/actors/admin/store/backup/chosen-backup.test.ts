import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { lastBackupBefore } from '../../../../../runtime/backup/commands/chosen-backup.ts';
import { parseTimeOption } from '../../../../../runtime/cli/time-option.ts';
import type { BackupSummary } from '../../../../../runtime/backup/repository/protocol.ts';

const nowMs = Date.UTC(2026, 10, 15, 20);
const hour = (hours: number): number => Date.UTC(2026, 10, 15) + hours * 3_600_000;
const parse = (text: string): number => parseTimeOption('--at', text, nowMs);

void test('--at reads times as people type them, and rejects what is ambiguous or in the future', async () => {
  for (const text of [
    ...[
      '30h',
      '30 hours ago',
      '2026-11-14T14:00Z',
      ' 2026-11-14  14:00 UTC',
      '2026-11-14 16:00:00.000000+02',
      '14.11.2026 14:00',
    ],
    ...[
      '11/14/2026 2:00 PM',
      'Sat, 14 Nov 2026 15:00:00 +0100',
      'Yesterday at 14:00',
      'yesterday 15:00 Europe/Berlin',
      '1794664800',
    ],
    '2026-11-14 23:00 Asia/Seoul',
  ])
    assert.equal(parse(text), hour(-10), text);
  assert.deepEqual(['9:30', 'today', '2026-11-14T24:00', 'now'].map(parse), [hour(9.5), hour(0), hour(0), nowMs]);
  assert.equal(parse('2026-10-25 02:30 Europe/Berlin'), Date.UTC(2026, 9, 25, 0, 30));
  for (const text of [
    '',
    '14',
    '21:00',
    '01/02/2026',
    '14:00 CST',
    '14:00 Europe/Nowhere',
    '2026-03-29 02:30 Europe/Berlin',
  ])
    assert.throws(() => parse(text), { code: 'wrongUsage' }, text);
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: nowMs }), (ms) => parse(new Date(ms).toISOString()) === ms),
    { seed: 1 },
  );
});

void test('--at selects by the end of the cut, and does not guess', () => {
  function choose(hours: readonly number[], at: number, { damaged = [] as string[], clusters = 'aaa' } = {}): number {
    const backups = hours.map((each, n) => {
      const times = { startedMs: hour(each) - 60_000, cutMs: hour(each) };
      return { id: `20261115-0${n + 1}0000-aaaaaa`, ...times, cluster: { clusterId: clusters[n] } } as BackupSummary;
    });
    return backups.indexOf(
      lastBackupBefore({ backups, damaged: damaged.map((object) => ({ object, problem: '' })) }, hour(at), nowMs),
    );
  }

  assert.deepEqual(
    [1.999, 2, 9].map((at) => choose([1, 2, 3], at)),
    [0, 1, 2],
  );
  assert.equal(choose([9_000, 2, 3], 2.5), 1);
  assert.throws(() => choose([1, 2], 0.5), { code: 'backupNotFound' });
  assert.throws(() => choose([1, 2], 3, { clusters: 'ab' }), { code: 'backupOtherCluster' });
  assert.throws(() => choose([1], 3, { damaged: ['backups/20261115-020000-aaaaaa'] }), { code: 'backupDamaged' });
  for (const hours of [
    [1, -99, 3],
    [1, 9_000, 3],
    [1, 5, 2],
  ])
    assert.throws(() => choose(hours, 2.5), { code: 'backupTimeUnclear' });
});
