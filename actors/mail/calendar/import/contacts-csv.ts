/** Turns the contact tables of Google, Outlook and Thunderbird into vCard 3.0. A value that has no place there goes into the note. */
import { escaped } from '../edit.ts';
import { cellOf, dateReader, fieldsByKey, readRows, type Row, unknownHeaders } from './csv-table.ts';
import { entireFile, type Entry, type ReadOptions, type Uids, unreadable } from './entries.ts';
import { cardEntries } from './vcard-file.ts';

/** A field in capitals is the start of a vCard line. */
const fields = fieldsByKey({
  FN: 'Name, Display Name, Full Name, Anzeigename',
  family: 'Last Name, Family Name, Surname, Nachname, Nom',
  given: 'First Name, Given Name, Vorname, Prénom',
  middle: 'Middle Name, Additional Name, Weitere Vornamen, Deuxième prénom',
  prefix: 'Name Prefix, Anrede',
  prefixOrJob: 'Title, Titre',
  suffix: 'Suffix, Name Suffix, Suffixe',
  NICKNAME: 'Nickname, Spitzname, Surnom',
  'X-PHONETIC-FIRST-NAME': 'Phonetic First Name, Given Name Yomi, Given Yomi',
  'X-PHONETIC-LAST-NAME': 'Phonetic Last Name, Family Name Yomi, Surname Yomi',
  company: 'Company, Organization, Organisation, Organization Name, Organization 1 - Name, Firma, Société',
  department: 'Department, Organization Department, Organization 1 - Department, Abteilung, Service',
  TITLE: 'Job Title, Organization Title, Organization 1 - Title, Position',
  ROLE: 'Profession, Occupation, Beruf',
  'EMAIL;TYPE=INTERNET': `E-mail, E-mail Address, E-mail 2 Address, E-mail 3 Address, Primary Email, Secondary Email, E-Mail-Adresse,
    E-Mail 2: Adresse, E-Mail 3: Adresse, Adresse de messagerie, Adresse de messagerie 2, Adresse de messagerie 3`,
  'EMAIL;TYPE=HOME': 'Email Home, Home Email',
  'EMAIL;TYPE=WORK': 'Email Work, Work Email',
  EMAIL: 'Email Other, Email 2, Email 3',
  TEL: 'Phone, Phone Number, Telephone, Other Phone, Telefon, Weiteres Telefon, Téléphone (autre)',
  'TEL;TYPE=PREF': 'Primary Phone, Haupttelefon, Téléphone principal',
  'TEL;TYPE=CELL':
    'Mobile, Home Mobile, Cell Phone, Mobile Phone, Mobile Number, Mobiltelefon, Mobiltelefon 2, Tél. mobile',
  'TEL;TYPE=HOME': 'Home Phone, Home Phone 2, Telefon privat, Telefon privat 2, Téléphone (domicile)',
  'TEL;TYPE=WORK': `Business Phone, Business Phone 2, Work Phone, Company Main Phone, Telefon geschäftlich, Telefon geschäftlich 2,
    Telefon Firma, Téléphone (bureau)`,
  'TEL;TYPE=WORK,FAX': 'Business Fax, Fax geschäftlich, Télécopie (bureau)',
  'TEL;TYPE=HOME,FAX': 'Home Fax, Fax privat, Télécopie (domicile)',
  'TEL;TYPE=FAX': 'Fax, Fax Number, Other Fax, Weiteres Fax',
  'TEL;TYPE=PAGER': 'Pager, Pager Number',
  'TEL;TYPE=CAR': 'Car Phone, Autotelefon',
  URL: 'Web Page, Web Page 1, Web Page 2, Personal Web Page, Website, Webseite, Page Web',
  'PHOTO;VALUE=uri': 'Photo',
  BDAY: 'Birthday, Geburtstag, Anniversaire',
  'X-ANNIVERSARY': 'Anniversary, Jahrestag',
  birthYear: 'Birth Year',
  birthMonth: 'Birth Month',
  groups: 'Categories, Labels, Group Membership, Kategorien',
  note: 'Notes, Note, Notizen',
  // Outlook fills these for every contact.
  ignored:
    'Initials, Priority, Private, Sensitivity, Initialen, Priorität, Privat, Vertraulichkeit, Initiales, Priorité, Privé, Critère de diffusion',
});

/** In the order of ADR. */
const addressHeaders = {
  pobox: 'PO Box, Address PO Box, Postfach, B.P.',
  extendedaddress: 'Address 2',
  street: 'Street, Street 2, Street 3, Address, Straße, Straße 2, Straße 3, Rue, Rue 2, Rue 3',
  city: 'City, Ort, Ville',
  region: 'State, Region, Bundesland/Kanton, Dép/Région',
  postalcode: 'Postal Code, ZipCode, Zip, Postleitzahl, PLZ, Code postal',
  country: 'Country, Country/Region, Land, Land/Region, Pays, Pays/Région',
};
const addressParts = fieldsByKey(addressHeaders);
const addressPlaces = {
  work: /^business|^work|geschaftlich|bureau/,
  home: /^home|privat|domicile/,
  other: /^other|^weitere[rs]?(?=str|ort|reg|post|land|bund)|autre|$/,
};

/** Google numbers its columns: `Phone 2 - Label` and `Phone 2 - Value`. */
const numbered: Readonly<Record<string, string>> = {
  email: 'EMAIL',
  phone: 'TEL',
  website: 'URL',
  address: 'ADR',
  relation: 'X-ABRELATEDNAMES',
  event: 'X-ABDATE',
};
const typesByLabel = new Map(
  Object.entries({
    home: 'HOME',
    work: 'WORK',
    mobile: 'CELL',
    pager: 'PAGER',
    'home fax': 'HOME,FAX',
    'work fax': 'WORK,FAX',
    other: '',
    '': '',
  }),
);

/** A field of a group of columns is `kind id:part`. */
function fieldOf(key: string): string | undefined {
  if (fields.has(key)) return fields.get(key);
  if (/^email\d?(?:displayname|angezeigtername|typ)$|^emailtype$/.test(key)) return 'ignored';

  const [, kind = '', number, part = ''] = /^([a-z]+)(\d+)([a-z]+)$/.exec(key) ?? [];
  if (
    Object.hasOwn(numbered, kind) &&
    (/^(?:type|label|value|formatted)$/.test(part) || Object.hasOwn(addressHeaders, part))
  )
    return `${kind} ${number}:${part === 'type' ? 'label' : part}`;

  for (const [place, pattern] of Object.entries(addressPlaces)) {
    const addressPart = pattern.test(key) ? addressParts.get(key.replace(pattern, '')) : undefined;
    if (addressPart !== undefined) return `address ${place}:${addressPart}`;
  }
  return undefined;
}

const valuesOf = (cell: string): string[] => cell.split(':::').map((each) => each.trim());
const lineOf = (start: string, value: string): string =>
  `${start}:${/^(?:item\d+\.)?(?:URL|PHOTO|TEL)/.test(start) ? value.replaceAll('\n', ' ') : escaped(value)}`;

/** A cell can list several addresses, with any separator. */
function emailsIn(cell: string): string[] {
  const found = cell.split(/[\s<>(),;:|]+/).filter((word) => word.includes('@'));
  return found.length > 1 ? found : [cell];
}

const honorific = /^(?:m[rsx]|mrs|miss|dr|prof|rev|sir|dame|lord|lady|herr|frau|m|mme|mlle|monsieur|madame|sra?)$|\.$/i;

/** "Title" is a form of address in Outlook, which has another column for the job. In other tables, it is the job. */
function withTitles(rows: readonly Row[]): { rows: Row[]; hasJobs: boolean } {
  const hasJobColumn = rows.some((row) => cellOf(row, 'TITLE') !== '');
  const isJob = (value: string): boolean => !hasJobColumn && value !== '' && !honorific.test(value);
  const decided = rows.map((row) => ({
    ...row,
    cells: row.cells.map((cell) =>
      cell.field === 'prefixOrJob' ? { ...cell, field: isJob(cell.value) ? 'TITLE' : 'prefix' } : cell,
    ),
  }));
  return { rows: decided, hasJobs: rows.some((row) => isJob(cellOf(row, 'prefixOrJob'))) };
}

function groupedLines({ cells }: Row): string[] {
  const groups = new Map<string, Map<string, string>>();
  for (const { field = '', value } of cells) {
    const [group = '', part] = field.split(':');
    if (part === undefined) continue;

    const parts = groups.get(group) ?? new Map<string, string>();
    groups.set(group, parts.set(part, parts.has(part) ? `${parts.get(part)}\n${value}` : value));
  }

  const lines: string[] = [];
  let items = 0;
  for (const [group, parts] of groups) {
    const [kind = '', id = ''] = group.split(' ');
    const marked = parts.get('label') ?? (/\d/.test(id) ? '' : id);
    const label = marked.replace(/^\* ?/, '');
    const type = typesByLabel.get(label.toLowerCase());
    const columns = (kind === 'address' ? Object.keys(addressHeaders) : ['value']).map((part) =>
      valuesOf(parts.get(part) ?? ''),
    );
    if (kind === 'email') columns[0] = columns[0]!.flatMap(emailsIn);
    if (kind === 'address' && !columns.flat().some(Boolean)) columns[2] = valuesOf(parts.get('formatted') ?? '');

    for (let at = 0; columns.some((values) => at < values.length); at++) {
      const values = columns.map((each) => each[at] ?? '');
      if (!values.some(Boolean)) continue;

      const types = [type, marked !== label && at === 0 ? 'PREF' : ''].filter(Boolean).join(',');
      const prefix = type === undefined ? `item${++items}.` : '';
      const start = `${prefix}${numbered[kind]}${types && `;TYPE=${types}`}`;
      lines.push(kind === 'address' ? `${start}:${values.map(escaped).join(';')}` : lineOf(start, values[0]!));
      if (prefix !== '') lines.push(lineOf(`${prefix}X-ABLabel`, label.slice(0, 100)));
    }
  }
  return lines;
}

const isDateField = (field = ''): boolean => field === 'BDAY' || field === 'X-ANNIVERSARY';
/** Outlook's words for an empty date or gender. */
const unset = /^(?:0+[./-]0+[./-]0+|Unspecified|Keine Angabe|Non spécifié)$/;

/** @returns the lines of the card, and the values that do not fit their column */
function cardOf(row: Row, dateOf: (text: string) => number | null): { lines: string[]; misfits: string[] } {
  const lines: string[] = [];
  const notes: string[] = [];
  const misfits: string[] = [];
  const addJoined = (name: string, ...parts: string[]): void => {
    const values = parts.map((part) => escaped(cellOf(row, part)));
    if (values.some(Boolean)) lines.push(`${name}:${values.join(';')}`);
  };
  addJoined('N', 'family', 'given', 'middle', 'prefix', 'suffix');
  addJoined('ORG', 'company', 'department');

  for (const { header, field, value } of row.cells) {
    if (unset.test(value)) continue;

    if (field === undefined) notes.push(`${header}: ${value}`);
    else if (field === 'note') notes.unshift(value);
    else if (field === 'groups') {
      const groups = value
        .split(/:::|;/)
        .map((each) => each.trim().replace(/^\* (?:my ?contacts$)?/i, ''))
        .filter(Boolean);
      if (groups.length > 0) lines.push(`CATEGORIES:${groups.map(escaped).join(',')}`);
    } else if (isDateField(field)) {
      // Thunderbird has three columns, of which this is "Birth Day".
      const month = field === 'BDAY' ? cellOf(row, 'birthMonth') : '';
      const date =
        month === '' ? value : `${cellOf(row, 'birthYear') || '-'}-${month.padStart(2, '0')}-${value.padStart(2, '0')}`;
      const ms = dateOf(date);
      if (ms !== null) lines.push(`${field}:${new Date(ms).toISOString().slice(0, 10)}`);
      else if (/^--\d\d-?\d\d$/.test(date)) lines.push(`${field}:${date}`);
      else misfits.push(`${header}: ${date}`);
    } else if (field.startsWith('EMAIL') && !value.includes('@')) {
      // Exchange exports a colleague as /o=…/cn=…, and may add the address to the display name.
      const shown = row.cells.find((each) => each.header === header.replace(/Address$/, 'Display Name'));
      const address = /\(([^\s()@]+@[^\s()@]+)\)$/.exec(shown?.value ?? '')?.[1];
      if (address === undefined) misfits.push(`${header}: ${value}`);
      else lines.push(lineOf(field, address));
    } else if (field.startsWith('EMAIL')) lines.push(...emailsIn(value).map((each) => lineOf(field, each)));
    else if (/^[A-Z]/.test(field)) lines.push(lineOf(field, value));
  }

  const note = [...notes, ...misfits].join('\n');
  return { lines: [...lines, ...groupedLines(row), ...(note === '' ? [] : [lineOf('NOTE', note)])], misfits };
}

export function* contactRows(text: string, options: ReadOptions, uids: Uids): Generator<Entry> {
  const table = readRows(text, fieldOf, /^(?:FN|given|family|EMAIL|email)/);
  if (table === null)
    throw unreadable('The file is neither vCard nor CSV with a header such as "First Name,Last Name,E-mail Address".');

  const { rows, hasJobs } = withTitles(table);
  if (hasJobs)
    yield {
      kind: 'note',
      ...entireFile,
      problem:
        'The column "Title" is read as the job, except for values such as "Dr.". Name it "Name Prefix" if that is wrong.',
    };

  const cells = rows.flatMap((row) => row.cells).filter(({ value }) => !unset.test(value));
  const dateOf = dateReader(
    cells.filter(({ field }) => isDateField(field)).map(({ value }) => value),
    options,
    2029,
  );
  const unknown = unknownHeaders(rows);
  if (unknown.length > 0)
    yield { kind: 'note', ...entireFile, problem: `These columns go into the notes: ${unknown.join(', ')}.` };

  for (const row of rows) {
    const place = {
      line: row.line,
      title: cellOf(row, 'FN') || `${cellOf(row, 'given')} ${cellOf(row, 'family')}`.trim(),
    };
    if (row.problem !== null) {
      yield { kind: 'refused', ...place, problem: row.problem };
      continue;
    }

    const { lines, misfits } = cardOf(row, dateOf);
    for (const misfit of misfits)
      yield { kind: 'note', ...place, problem: `"${misfit}" is not valid, and goes into the note.` };
    yield* cardEntries(lines, row.line, row.share, uids);
  }
}
