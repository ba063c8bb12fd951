/** Every way in which a folder can be wrong towards a mail program is seen. */
// Tier: long
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { UidWatch } from '../../../../drill/mail-program/uid-watch.ts';

function faultsOf(...looks: readonly (readonly [uidValidity: number, mails: Readonly<Record<number, string>>])[]) {
  const watch = new UidWatch();
  watch.giveUp('<given>');
  for (const [uidValidity, mails] of looks) {
    watch.see({ uidValidity, mails: new Map(Object.entries(mails).map(([uid, id]) => [Number(uid), id])) });
  }
  return watch.faults;
}

void test('mails that come, and those that were given up and go, are no fault', () => {
  deepEqual(faultsOf([1, { 1: '<a>' }], [1, { 1: '<a>', 2: '<given>' }], [1, { 1: '<a>', 4: '<b>' }]), []);
});

void test('a UID that is given to another mail is seen, also long after', () => {
  deepEqual(faultsOf([1, { 1: '<given>' }], [1, {}], [1, { 1: '<b>' }]), ['UID 1 was <given> and is <b>']);
});

void test('a mail that vanishes, one that returns, one that is there twice, another UIDVALIDITY', () => {
  deepEqual(faultsOf([1, { 1: '<a>' }], [1, {}]), ['UID 1 <a> vanished']);
  deepEqual(faultsOf([1, { 1: '<given>' }], [1, {}], [1, { 2: '<given>' }]), ['UID 2 <given> returned']);
  deepEqual(faultsOf([1, { 1: '<a>', 2: '<a>' }]), ['<a> is there as UID 1 and 2']);
  deepEqual(faultsOf([1, {}], [2, {}]), ['UIDVALIDITY 1 became 2']);
});
