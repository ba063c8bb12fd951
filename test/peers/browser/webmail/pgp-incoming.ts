/** The card that turns on the encryption of incoming mail, with both ways to prove the key. */
import { deepEqual, equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { AuthClient } from '../../../support/auth-client.ts';
import { startGnuPg } from '../../../support/gnupg.ts';
import { multipart, textPart } from '../support/mime.ts';
import { checkView, type World } from './world.ts';

const address = 'arrival@example.org';
const passphrase = 'a long test passphrase';
const event = [
  ...['BEGIN:VCALENDAR', 'VERSION:2.0', 'METHOD:REQUEST', 'BEGIN:VEVENT', 'UID:sealed', 'DTSTAMP:20270101T000000Z'],
  ...['DTSTART:20400301T100000Z', 'DTEND:20400301T110000Z', 'SUMMARY:Budget', 'ORGANIZER:mailto:sender@example.net'],
  ...[`ATTENDEE;RSVP=TRUE:mailto:${address}`, 'END:VEVENT', 'END:VCALENDAR'],
].join('\n');

export async function run(t: TestContext, world: World): Promise<void> {
  const allow = (value: string) => world.node.admin('settings-set', { key: 'selfService.encryptIncoming', value });
  await allow('true');
  t.after(() => allow('false'));
  const { page, tab, password, deliver } = await world.newUser(t, { address, path: '/account/encryption' });
  const button = (name: string) => page.getByRole('button', { name, exact: true }).last();
  const enter = async (label: string, text: string): Promise<void> => {
    await page.getByLabel(label, { exact: true }).fill(text);
    await page.keyboard.press('Enter');
  };
  await page.getByText('You need a valid').waitFor();

  const gpg = startGnuPg(t, passphrase);
  const { publicKey, privateKey } = gpg.generate(address);
  const client = new AuthClient(world.origin, 'account');
  await client.ok('password', { name: address, password });
  await client.ok('/account/api/pgp-key-add', { publicKey, lockedPrivateKey: privateKey });
  await page.reload();

  await button('Set up…').click();
  await page.getByLabel('Show that you can decrypt').waitFor();
  await checkView(tab, 'pgp-incoming-losses');
  await button('Turn on').click();
  await enter('Passphrase', passphrase);
  await page.getByText('New mail is encrypted to this key').waitFor();
  await checkView(tab, 'pgp-incoming-on');

  await button('Turn off').click();
  await page.getByRole('dialog').getByRole('button', { name: 'Turn off' }).click();
  await button('Set up…').click();
  await page.getByLabel('Show that you can decrypt').selectOption('program');
  await button('Continue').click();
  const [download] = await Promise.all([page.waitForEvent('download'), button('Download the test message').click()]);
  await checkView(tab, 'pgp-incoming-code');
  await enter(
    'Decrypted text',
    gpg
      .decrypt(readFileSync(await download.path()))
      .content.toString()
      .trim(),
  );
  await page.getByText('New mail is encrypted to this key').waitFor();

  const parts = [textPart('plain', 'The text inside'), `Content-Type: text/calendar; method=REQUEST\n\n${event}\n`];
  await deliver(`From: sender@example.net\nTo: ${address}\nSubject: Sealed\n${multipart('alternative', parts)}`);
  const disclosures: string[] = [];
  page.on('request', (request) => {
    if (/\/jmap\/upload\/|Invitation\//.test(request.url() + request.postData())) disclosures.push(request.url());
  });
  await page.goto(new URL('/mail', page.url()).href);
  await page.getByText('Sealed').first().click();
  await button('Unlock').click();
  await enter('Passphrase', passphrase);
  await page.getByText('Encrypted by your mail server on arrival').waitFor();
  await checkView(tab, 'pgp-incoming-read');
  deepEqual(disclosures, []);

  await button('Show event').click();
  await button('Yes').click();
  await page.getByRole('button', { name: 'Yes', pressed: true }).waitFor();
  await checkView(tab, 'pgp-incoming-invitation');
  equal(disclosures.filter((url) => url.includes('/upload/')).length, 1);

  await page.goto(new URL('/calendar/day/2040-03-01', page.url()).href);
  await page.getByText('Budget').first().waitFor();
}
