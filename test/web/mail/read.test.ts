import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import type { BodyPart } from '../../../web/mail/data/objects.ts';
import { linesOf, spansOf } from '../../../web/mail/html/text.ts';
import { deceptionOf, isRasterData, linkUrl, remoteUrl } from '../../../web/mail/html/urls.ts';
import { isExecutable, isPicture, safeName, shownParts } from '../../../web/mail/read/files.ts';

const seeded = { seed: 1, numRuns: 500 };
const textOf = (...pieces: string[]) => fc.string({ unit: fc.constantFrom(...pieces), maxLength: 12 });

void test('a link is deceptive if its text names another site', () => {
  const deceptive = [
    ['bank.com', 'https://evil.net'],
    ['Sign in at www.bank.com.', 'https://bank.com.evil.net'],
    ['https://bank.com/login', 'https://mybank.com'],
    ['https://bank.com@evil.net', 'https://bank.com@evil.net'],
    ['Sign in', 'https://bank.com@evil.net'],
    ['b\u0430nk.com', 'https://b\u0430nk.com'],
    ['bank.c\u043em', 'https://evil.net'],
    ['ｂａｎｋ．ｃｏｍ', 'https://evil.net'],
    ['bank\u200b.c\u00adom', 'https://evil.net'],
    ['\u202emoc.knab', 'https://evil.net'],
    ['evil.net bank.com', 'https://evil.net'],
    ['ann.github.io', 'https://eve.github.io'],
    ['help@bank.com', 'https://evil.net'],
  ] as const;
  for (const [text, href] of deceptive) equal(deceptionOf(text, href)?.host, new URL(href).hostname, text);
  const honest = [
    ['Read more', 'https://shop.com'],
    ['WWW.Shop.com', 'https://click.shop.com/x'],
    ['report.pdf for Node.js 2.0, e.g. this', 'https://files.net'],
    ['https://archive.org/web/bank.com', 'https://archive.org/web/bank.com'],
    ['bücher.de', 'https://xn--bcher-kva.de'],
    ['пример.рф', 'https://пример.рф'],
    ['bank.com', 'mailto:ann@example.org'],
  ] as const;
  for (const [text, href] of honest) equal(deceptionOf(text, href), null, text);
});

void test('no URL of a message reaches our own host or runs', () => {
  const starts = textOf('http:', 'https:', '//', '/', '\\', 'javascript:', 'blob:', ' ', '\t');
  const rests = textOf('own.org', 'OWN.org', '%6fwn.org', 'far.net', '.', ':8', '@', '/', '#');
  const isSafe = fc.property(starts, rests, (start, rest) => {
    const url = linkUrl(start + rest, 'own.org');
    if (url === null) return;
    const { protocol, hostname } = new URL(url, 'https://own.org/mail/frame');
    ok(/^https?:$/.test(protocol) && !/^own\.org\.?$/.test(hostname), url);
  });
  fc.assert(isSafe, { ...seeded, numRuns: 5_000 });
  equal(remoteUrl('//far.net/a', 'own.org'), 'https://far.net/a');
  equal(remoteUrl('https://OWN.org.:8/a', 'own.org'), null);
  deepEqual(
    ['png', 'svg+xml'].map((type) => isRasterData(`data:image/${type};base64,AA==`)),
    [true, false],
  );
});

void test('flowed text reads back as it was written', () => {
  const word = textOf('a', '>', 'ü').map((text) => `${text}.`);
  const paragraph = fc.record({ depth: fc.nat(3), words: fc.array(word, { minLength: 1 }) });
  const readsBack = fc.property(fc.array(paragraph, { minLength: 1 }), fc.boolean(), (paragraphs, deletesSpace) => {
    const wire = paragraphs.map(({ depth, words }) => words.map((each) => `${'>'.repeat(depth)} ${each}`).join(' \n'));
    deepEqual(
      linesOf(wire.join('\n'), `text/plain; format="Flowed"${deletesSpace ? '; DelSp=yes' : ''}`),
      paragraphs.map(({ depth, words }) => ({ depth, text: words.join(deletesSpace ? '' : ' ') })),
    );
  });
  fc.assert(readsBack, seeded);
  deepEqual(
    linesOf('> > a \n>From b').map(({ depth }) => depth),
    [2, 0],
  );
  equal(linesOf('a \n-- \nb', 'text/plain; format=flowed').length, 3);
});

void test('links are found without the punctuation around them, and no text is lost', () => {
  const text = '(see https://a.org/x_(y)), <http://b.org/?q=1>, www.c.org. Or ann@d.org!';
  deepEqual(
    spansOf(text).flatMap(({ href }) => href ?? []),
    ['https://a.org/x_(y)', 'http://b.org/?q=1', 'https://www.c.org', 'mailto:ann@d.org'],
  );
  const isLossless = fc.property(textOf('http://', 'www.', 'mailto:', 'a', '@', '.', ' ', '(', ')'), (given) => {
    equal(
      spansOf(given)
        .map((span) => span.text)
        .join(''),
      given,
    );
  });
  fc.assert(isLossless, seeded);
});

void test('the name of a file cannot hide that it is a program', () => {
  const runs = (name: string): boolean => isExecutable({ name, type: 'application/pdf' } as BodyPart);
  for (const name of ['a.EXE', 'a.exe. .', 'a\u202efdp.scr', `${'a'.repeat(500)}.js`, 'a.html']) ok(runs(name), name);
  ok(!runs('a.exe.pdf'));
  equal(safeName(`../a\u202e.pdf${' '.repeat(99)}.exe`), '.._a.pdf .exe');
});

void test('only a picture is carried unlisted in a quote', () => {
  const passes = (type: string, name: string | null): boolean => isPicture({ type, name } as BodyPart);
  ok(passes('image/png', 'chart.png') && passes('image/jpeg', null) && passes('application/octet-stream', 'logo.gif'));
  for (const type of ['image/png', 'application/octet-stream'])
    for (const name of ['bill.exe', 'bill.doc', 'bill.zip.', 'bill.appref-ms']) ok(!passes(type, name), name);
  ok(!passes('application/pdf', 'chart.png') && !passes('image/svg+xml', null));
});

void test('each text of a body is searched once, however many images come before it', () => {
  const [image, text, blank] = ['image/png', 'text/plain', 'text/html'].map((type) => ({ type }) as BodyPart);
  let reads = 0;
  const shown = shownParts([image!, image!, text!, image!, blank!], (part) => (reads++, part === text ? 'a' : ' '));
  deepEqual([shown, reads], [[image, image, text], 2]);
});
