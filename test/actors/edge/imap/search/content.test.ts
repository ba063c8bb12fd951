/** What SEARCH finds and PREVIEW shows of messages as they are really written. */
// Tier: heavy
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { mailboxes } from '../../../../../actors/user-data/mailbox/protocol.ts';
import { sampleMail, sampleRecipient } from '../../../../support/mail-samples.ts';
import { folderWith, literal, type TestFolder, utf8 } from './folder-world.ts';

const multipart = (subtype: string, ...parts: string[]): string =>
  `Content-Type: multipart/${subtype}; boundary=b\n\n${parts.map((part) => `--b\n${part}\n`).join('')}--b--\n`;

void test('reports, attached messages, file names and damaged text are searched', async (t) => {
  const { ask } = await folderWith(t, [
    multipart(
      'report',
      'Content-Type: message/delivery-status\n\nFinal-Recipient: rfc822; carla@example.net\nDiagnostic-Code: over\n quota',
      'Content-Type: message/rfc822\n\nSubject: Original\n\nText',
    ),
    'Subject: =?iso-8859-1?Q?Sch\xf6ne_Reise?=\nFrom: Bob <bob(at home)@example.net> (Sales)\n\n',
    'To: "Lee, Ann" <a@x>, b@x\nContent-Transfer-Encoding: quoted-printable\n\nThe light= \nhouse\n',
    multipart('mixed', "Content-Type: application/pdf; name*0*=utf-8''Rechnung%20M; name*1*=%C3%A4rz.pdf\n\n"),
    utf8('Subject: Voilà\n\nStraße in Łódź, οδός, かき\n'),
  ]);
  for (const [key, text, expected] of [
    ['BODY', 'over quota', ' 1'],
    ['TEXT', 'carla@example.net', ' 1'],
    ['BODY', 'original', ' 1'],
    ['SUBJECT', 'Schöne', ' 2'],
    ['SUBJECT', 'schone reise', ' 2'],
    ['FROM', 'bob@example.net', ' 2'],
    ['FROM', 'sales', ' 2'],
    ['TO', '"Lee, Ann" <a@x>', ' 3'],
    ['TO', '<b@x>', ' 3'],
    ['BODY', 'lighthouse', ' 3'],
    ['TEXT', 'rechnung märz', ' 4'],
    ['SUBJECT', 'voilà', ' 5'],
    ['BODY', 'STRASSE in lodz', ' 5'],
    ['BODY', 'ΟΔΟΣ', ' 5'],
    ['BODY', 'がき', ''],
  ] as const) {
    assert.equal(await ask(`SEARCH ${key} ${literal(utf8(text))}`), `* SEARCH${expected}`, text);
  }
});

void test('the strings of SEARCH, SORT and THREAD are read in the charset that the command names', async (t) => {
  const { ask } = await folderWith(t, [utf8('Subject: да\n\n'), utf8('Subject: Grüße あ\n\n')]);
  assert.equal(await ask(`SEARCH CHARSET KOI8-R SUBJECT ${literal('\xc4\xc1')}`), '* SEARCH 1');
  assert.equal(await ask('SEARCH CHARSET iso-8859-1 SUBJECT "gr\xfc\xdfe"'), '* SEARCH 2');
  assert.equal(await ask(`SORT (DATE) Shift_JIS TEXT ${literal('\x82\xa0')}`), '* SORT 2');
  assert.equal(await ask(`THREAD REFS ISO-2022-JP TEXT ${literal('\x1b$B$"\x1b(B')}`), '* THREAD (2)');
});

void test('RECENT, NEW and OLD follow \\Recent and \\Seen', async (t) => {
  const { ask, append } = await folderWith(t, ['Subject: a\n\n']);
  await ask('SELECT INBOX');
  await append('Subject: b\n\n');
  await append('Subject: c\n\n');
  await ask('STORE 2 +FLAGS (\\Seen)');
  assert.equal(await ask('SEARCH RECENT'), '* SEARCH 2 3');
  assert.equal(await ask('SEARCH NEW'), '* SEARCH 3');
  assert.equal(await ask('SEARCH OLD'), '* SEARCH 1');
});

void test('an expunge is not reported during a UID search by sequence numbers', async (t) => {
  const { ask, world, mailboxId } = await folderWith(t, ['Subject: a\n\n', 'Subject: b\n\n']);
  await world.core.ask(mailboxes.ref(mailboxId), { kind: 'expunge', folderId: 1, uids: [1] }, asOperator);
  // STORE reads the mailbox's changes, and may not report the expunge either.
  await ask('STORE 2 +FLAGS (\\Seen)');
  assert.equal(await ask('UID SEARCH NOT 1'), '* SEARCH 2');
  assert.equal(await ask('UID THREAD REFS UTF-8 2'), '* THREAD (2)');
  assert.match(await ask('UID SORT (DATE) UTF-8 SEEN'), /^\* 1 EXPUNGE/m);
});

void test('PREVIEW is the beginning of the visible text, and does not set \\Seen', async (t) => {
  const html =
    '<!DOCTYPE html><title>No</title><style>p>b{}</style><!-- <p>no --><p title="a>b">Fish &amp;\n<b>ch</b>ips</p>' +
    '<blockquote>quoted</blockquote>1 < 2&#33;';
  const { ask } = await folderWith(t, [
    'Subject: a\n\n> quoted\nHello,\n\n  "Ann".\n',
    multipart('alternative', 'Content-Type: text/plain\n\n ', `Content-Type: text/html\n\n${html}`),
    multipart('mixed', 'Content-Disposition: attachment\n\nlog', 'Content-Type: image/png\n\nPNG'),
    utf8(`\n${'😀'.repeat(300)}`),
  ]);
  assert.equal(await ask('FETCH 1 PREVIEW'), '* 1 FETCH (PREVIEW "Hello, \\"Ann\\".")');
  assert.equal(await ask('FETCH 2 (PREVIEW (LAZY) UID)'), '* 2 FETCH (PREVIEW "Fish & chips 1 < 2!" UID 2)');
  assert.equal(await ask('FETCH 3 PREVIEW (LAZY)'), '* 3 FETCH (PREVIEW "")');
  assert.equal(await ask('FETCH 4 PREVIEW'), `* 4 FETCH (PREVIEW {800}\r\n${utf8('😀'.repeat(200))})`);
  assert.equal(await ask('SEARCH SEEN'), '* SEARCH');
  assert.match(await ask('FETCH 1 (PREVIEW (SOON))'), /^t BAD Unknown PREVIEW modifier/);
});

const asOperator = { principal: { kind: 'operator', id: 'test' } } as const;

/** Stores a message as the first release did: without references, and with the given structure. */
async function deliverOld({ world, mailboxId }: TestFolder, text: string, structure: string | null): Promise<void> {
  const bytes = new Uint8Array(Buffer.from(text));
  const body = { hash: createHash('sha256').update(bytes).digest('base64url'), sizeBytes: bytes.length };
  const message = { ...sampleMail({ messageId: /Message-ID: <(.*)>/.exec(text)?.[1] ?? null }), body, structure };
  const command = { kind: 'deliver', message, recipient: sampleRecipient({ mailboxId }) } as const;
  await world.core.ask(mailboxes.ref(mailboxId), command, { ...asOperator, bodies: [{ hash: body.hash, bytes }] });
}

void test('messages stored by the first release get a correct envelope and are threaded', async (t) => {
  const folder = await folderWith(t, []);
  const misread =
    '1 3 9 v 1k 33\n(NIL NIL ((NIL NIL "b(c)" "x")) NIL NIL NIL NIL "<a@x>")("text" "plain" NIL NIL NIL "7bit" 0 0 NIL NIL NIL NIL)0 11 0';
  await deliverOld(folder, 'From: <b(c)@x>\r\nMessage-ID: <a@x>\r\n\r\n', misread);
  await deliverOld(folder, `X-Long: ${'x'.repeat(20_000)}\r\nReferences: <a@x>\r\n\r\n`, null);
  await folder.ask('NOOP');
  assert.match(await folder.ask('FETCH 1 ENVELOPE'), /^\* 1 FETCH \(ENVELOPE \(NIL NIL \(\(NIL NIL "b" "x"\)\)/);
  assert.equal(await folder.ask('SEARCH FROM b@x'), '* SEARCH 1');
  assert.equal(await folder.ask('THREAD REFS UTF-8 ALL'), '* THREAD (1 2)');
});
