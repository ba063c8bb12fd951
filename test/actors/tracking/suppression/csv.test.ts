/** The CSV that `ringpost suppression` reads and writes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { csvRows } from '../../../../actors/mail/csv-rows.ts';
import { csvLine, unprotected } from '../../../../actors/mail/table/csv-cells.ts';
import { readSuppressions } from '../../../../actors/admin/sending/suppression/csv-file.ts';
import { parseCsvTime } from '../../../../runtime/base/csv-time.ts';
import { refused } from '../../../../runtime/base/errors.ts';

function read(text: string): string[] {
  const said: string[] = [];
  const warn = (warning: string): void => void said.push(`warning: ${warning}`);
  for (const row of readSuppressions(text.split('\n'), { reason: 'manual', ignoredColumns: [], warn })) {
    said.push('entry' in row ? `${row.entry.address} ${row.entry.reason}` : `refused ${row.lineNumber}`);
  }
  return said;
}

void test('suppression CSV: the layouts of spreadsheets, SQL clients and other services give the same entries', () => {
  const files = [
    'address,reason\na@x.example,bounce\nb@x.example,',
    'sep=;\nSuppressed addresses;\n\nReason;E-Mail Address\nHard Bounce; A@X.example \n;\n;Bob <b@x.example>',
    '"EmailAddress"\t"Reason"\n"mailto:a@x.example"\t"BOUNCE"\n"EmailAddress"\t"Reason"\nb@x.example\u200b\tNULL',
    '    email    | reason\n-------------+--------\n a@x.example | bounced\n b@x.example |\n(2 rows)',
  ];
  for (const file of files) assert.deepEqual(read(file), ['a@x.example bounce', 'b@x.example manual'], file);
  assert.deepEqual(read('# left us\n#a@x.example\n\nb@bücher.example,'), [
    '#a@x.example manual',
    'b@xn--bcher-kva.example manual',
  ]);
});

void test('suppression CSV: a bad row is reported by its line, and the others are read', () => {
  const file = 'email,reason\nnobody,\na@x.example,maybe\n,bounce\nb@x.example,spam,c@x.example\nd@x.example,spam';
  assert.deepEqual(read(file), ['refused 2', 'refused 3', 'refused 4', 'refused 5', 'd@x.example complaint']);
});

void test('suppression CSV: a file that could suppress the wrong mail is refused', () => {
  const files = ['a@x.example,b@x.example', 'address,email\n', 'address,sendr\n', 'address\n"a@x.example\nb@x.example'];
  for (const file of files) assert.throws(() => read(file), { code: 'badSuppressions' }, file);
});

void test('suppression CSV: an ambiguous date causes a warning and does not cost the row', () => {
  const [warning, entry] = read('address,created\na@x.example,01/02/2026');
  assert.match(warning ?? '', /^warning: line 2: the date "01\/02\/2026"/);
  assert.equal(entry, 'a@x.example manual');
  const spellings = [
    '2026-03-14T15:00:00.000Z',
    '2026-03-14 16:00:00+01',
    '14.03.2026 15:00',
    '3/14/2026 3:00 PM',
    'Sat, 14 Mar 2026 15:00:00 UTC',
    '1773500400',
  ];
  for (const text of spellings) assert.equal(parseCsvTime(text), Date.UTC(2026, 2, 14, 15), text);
  for (const text of ['2026-02-30', '46095', '14/03/26', '2026-03-14 25:00', 'a b c'])
    assert.equal(parseCsvTime(text), null, text);
});

void test('suppression CSV: no exported cell begins a formula, and the import restores each', async () => {
  assert.equal(csvLine(['=1+1@x.example', '007', 'a;@b']), `'=1+1@x.example,'007,"a;'@b"\r\n`);
  const cell = fc.string({ unit: fc.constantFrom(...`=+-@'"; ,a1`.split('')), maxLength: 8 });
  const property = fc.property(cell, (text) => {
    const line = csvLine(['first', text]).slice(0, -2);
    const [row] = csvRows([line], 0, ',', () => refused('badLine', 'The line is malformed.'));
    const written = row?.cells[1] ?? '';
    assert.doesNotMatch(written, /(?:^|;)[ "]*[=+@-]/);
    assert.equal(unprotected(written), text);
  });
  await fc.assert(property, { numRuns: 2_000 });
});
