// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromSender, makeMail, rareWord, senderName, withRareWord } from '../../../bench/load/imap/mail.ts';

void test('the mails of the IMAP bench are as large as asked for, and a search knows how many it must find', () => {
  const mails = Array.from({ length: 230 }, (_, number) => makeMail(number, 2048).toString('latin1'));
  for (const mail of mails) assert.ok(mail.length >= 2048 && mail.length < 2300, `${mail.length} bytes`);
  for (const number of [0, 7, 29, 30, 49, 99]) {
    const from = mails.filter((mail) => mail.includes(`\r\nFrom: ${senderName(number)} `)).length;
    const withWord = mails.filter((mail) => mail.includes(`\r\n${rareWord(number)}\r\n`)).length;
    assert.deepEqual([from, withWord], [fromSender(mails.length, number), withRareWord(mails.length, number)]);
  }
});
