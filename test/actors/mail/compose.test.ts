import assert from 'node:assert/strict';
import { test } from 'node:test';
import PostalMime from 'postal-mime';
import { compose, type MailParts } from '../../../actors/mail/compose.ts';

const seed = { id: '01k9zq2v7h3m5n8p4r6s1t0w2x', atMs: Date.UTC(2026, 10, 3, 12) };

const everything: MailParts = {
  from: { name: 'Änn', address: 'ann@example.org' },
  to: [{ name: '', address: 'bob@example.org' }],
  cc: [{ name: 'Example, Carl', address: 'carl@example.org' }],
  replyTo: [],
  subject: 'Größe',
  text: 'a\nb\r\nc\rd',
  html: '<img src="cid:logo@example.org">',
  headers: { 'X-Order': '4711' },
  attachments: [
    {
      filename: 'größe.bin',
      contentType: 'application/octet-stream',
      content: Buffer.from('\0\n\r\xff', 'latin1'),
    },
    { filename: 'a.eml', contentType: 'message/rfc822', content: Buffer.from('A: b\r\rx\n') },
    { filename: 'l.png', contentType: 'image/png', content: Buffer.alloc(3), contentId: 'logo@example.org' },
  ],
};

const made = async (of = seed): Promise<string> =>
  Buffer.from(await compose(everything, `${of.id}@example.org`, of)).toString('latin1');

void test('the same parts, id and time make the same bytes, and another id others', async () => {
  assert.equal(await made(), await made());
  assert.notEqual(await made(), await made({ ...seed, id: '01k9zq2v7h3m5n8p4r6s1t0w2z' }));
});

void test('lines end with CRLF, the header is ASCII, and all parts are there', async () => {
  const text = await made();
  assert.doesNotMatch(text.replaceAll('\r\n', ''), /[\r\n]/);
  assert.doesNotMatch(text, /[\x80-\xff]/);
  assert.match(text, /^Date: Tue, 03 Nov 2026 12:00:00 \+0000\r$/m);
  for (const part of [/^X-Order: 4711\r$/m, /"Example, Carl"/, /Content-Id: <logo@example\.org>/i, /filename=a\.eml/]) {
    assert.match(text, part);
  }
});

void test('text that looks like an encoded word is read back as it was given', async () => {
  const text = 'Re: =?utf-8?B?QmFuaw==?= and =?iso-8859-1?q?caf=E9?=, at some length';
  const link = '<https://example.org/u?t==?utf-8?q?c?=>';
  const parts: MailParts = {
    ...everything,
    from: { name: text, address: 'ann@example.org' },
    subject: text,
    headers: { 'X-Note': text, 'List-Unsubscribe': link },
    attachments: [{ filename: text, contentType: 'application/pdf', content: Buffer.alloc(3) }],
  };
  const bytes = await compose(parts, 'id@example.org', seed);
  const { from, subject, headers, attachments } = await PostalMime.parse(bytes);
  assert.deepEqual([from?.name, subject, attachments.length], [text, text, 1]);
  assert.equal(headers.find(({ key }) => key === 'list-unsubscribe')?.value, link);
  const raw = Buffer.from(bytes).toString();
  assert.doesNotMatch(raw, /QmFuaw/);
  const sections = [...raw.matchAll(/filename\*\d+\*=(?:utf-8'')?([%\dA-F]+)/g)].map(([, section]) => section);
  assert.equal(decodeURIComponent(sections.join('')), text);
});

void test('addresses are written in their conformant form', async () => {
  const to = ['a@example.net.', 'b..c@example.net'].map((address) => ({ name: '', address }));
  const text = Buffer.from(await compose({ ...everything, to }, 'id@example.org', seed)).toString();
  assert.match(text, /^To: a@example\.net, <"b\.\.c"@example\.net>\r$/m);
});
