import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ArgumentReader } from '../../../../../actors/edge/imap/syntax/argument-reader.ts';
import { parseFetch } from '../../../../../actors/edge/imap/syntax/fetch-items.ts';
import { parseList } from '../../../../../actors/edge/imap/syntax/list-options.ts';
import { parseSearch } from '../../../../../actors/edge/imap/syntax/search-keys.ts';
import { parseStore } from '../../../../../actors/edge/imap/syntax/store-items.ts';

const read = (text: string): ArgumentReader => new ArgumentReader(text);
const labels = (text: string): string =>
  parseFetch(read(text))
    .items.map(({ label }) => label)
    .join(' ');

void describe('what FETCH is asked for', () => {
  void test('is named in the response as the client named it, without PEEK and length', () => {
    assert.equal(labels('fast'), 'FLAGS INTERNALDATE RFC822.SIZE');
    assert.equal(
      labels('(UID body.peek[1.2.mime] BODY[]<5.10> RFC822.HEADER)'),
      'UID BODY[1.2.MIME] BODY[]<5> RFC822.HEADER',
    );
    assert.equal(labels('BODY[HEADER.FIELDS (From "To")]'), 'BODY[HEADER.FIELDS (From To)]');
    assert.equal(labels('(FLAGS FLAGS) (CHANGEDSINCE 5 VANISHED)'), 'FLAGS MODSEQ');
  });

  void test('is a part, what of it, and which bytes', () => {
    assert.deepEqual(parseFetch(read('BODY.PEEK[4.1.HEADER.FIELDS.NOT (Received)]<0.2048>')).items[0], {
      kind: 'section',
      section: { part: [4, 1], text: 'HEADER.FIELDS.NOT', fields: ['Received'] },
      partial: { offset: 0, length: 2048 },
      isPeek: true,
      label: 'BODY[4.1.HEADER.FIELDS.NOT (Received)]<0>',
    });
    assert.deepEqual(parseFetch(read('BINARY[2]')).items[0], {
      kind: 'binary',
      part: [2],
      partial: null,
      isPeek: false,
      label: 'BINARY[2]',
    });
  });

  void test('is refused when there is no such thing', () => {
    for (const text of [
      '()',
      'ENVELOP',
      '(ALL)',
      'BODY[MIME]',
      'BODY[1.]',
      'BODY[0]',
      'BODY[1.FOO]',
      'BODY[]<0.0>',
      'FLAGS[]',
    ])
      assert.throws(() => parseFetch(read(text)), { name: 'BadSyntax' }, text);
    assert.throws(() => parseFetch(read('FLAGS (VANISHED)')), { name: 'BadSyntax' });
  });
});

void describe('what SEARCH is asked', () => {
  void test('is a tree of keys', () => {
    assert.deepEqual(
      parseSearch(read('RETURN (MIN COUNT) CHARSET utf-8 UNSEEN OR FROM ann (1:3 NOT LARGER 5) SENTSINCE 2-Jan-1970')),
      {
        returns: ['min', 'count'],
        partial: null,
        hasModSeq: false,
        key: {
          kind: 'and',
          keys: [
            { kind: 'not', key: { kind: 'flag', flag: '\\Seen' } },
            {
              kind: 'or',
              keys: [
                { kind: 'header', field: 'From', text: 'ann' },
                {
                  kind: 'and',
                  keys: [
                    { kind: 'sequence', set: { isSaved: false, ranges: [[1, 3]] } },
                    { kind: 'not', key: { kind: 'larger', sizeBytes: 5 } },
                  ],
                },
              ],
            },
            { kind: 'date', of: 'sent', is: 'since', day: 1 },
          ],
        },
      },
    );
    assert.deepEqual(parseSearch(read('RETURN () MODSEQ "/flags/\\\\draft" all 620')), {
      returns: ['all'],
      partial: null,
      hasModSeq: true,
      key: { kind: 'modSeq', modSeq: 620 },
    });
  });

  void test('is refused in unknown charsets, without end, and when there is no such key', () => {
    assert.throws(() => parseSearch(read('CHARSET X-UNKNOWN TEXT x')), { name: 'BadCharset' });
    assert.throws(() => parseSearch(read(`${'NOT '.repeat(101)}ALL`)), { name: 'BadSyntax' });
    assert.throws(() => parseSearch(read(`${'('.repeat(101)}ALL${')'.repeat(101)}`)), { name: 'BadSyntax' });
    for (const text of ['', 'FOO', 'OR ALL', 'FROM', 'RETURN (ALL)', 'constructor'])
      assert.throws(() => parseSearch(read(text)), { name: 'BadSyntax' }, text);
  });
});

void describe('what STORE and LIST are told', () => {
  void test('STORE: which flags, how, and since when unchanged', () => {
    assert.deepEqual(parseStore(read('(UNCHANGEDSINCE 12) +flags.silent (\\Seen)')), {
      mode: 'add',
      isSilent: true,
      flags: ['\\Seen'],
      unchangedSince: 12,
    });
    assert.deepEqual(parseStore(read('FLAGS a b')), {
      mode: 'replace',
      isSilent: false,
      flags: ['a', 'b'],
      unchangedSince: null,
    });
    for (const text of ['FLAGS', '*FLAGS (a)', 'FLAGS (a', '(a) FLAGS (a)'])
      assert.throws(() => parseStore(read(text)), { name: 'BadSyntax' }, text);
  });

  void test('LIST: which folders, and what of them', () => {
    const plain = { subscribed: false, specialUse: false };
    assert.deepEqual(parseList(read('"" %')), {
      isExtended: false,
      select: { ...plain, recursiveMatch: false },
      reference: '',
      patterns: ['%'],
      returns: { ...plain, children: false, status: null },
    });
    assert.deepEqual(
      parseList(read('(SUBSCRIBED RECURSIVEMATCH) a/ ("x&AOk-" *) RETURN (CHILDREN STATUS (MESSAGES SIZE))')),
      {
        isExtended: true,
        select: { subscribed: true, specialUse: false, recursiveMatch: true },
        reference: 'a/',
        patterns: ['xé', '*'],
        returns: { ...plain, children: true, status: ['MESSAGES', 'SIZE'] },
      },
    );
    for (const text of ['""', '(RECURSIVEMATCH) "" *', '"" * RETURN', '(FOO) "" *', '"" * RETURN (STATUS (FOO))'])
      assert.throws(() => parseList(read(text)), { name: 'BadSyntax' }, text);
  });
});
