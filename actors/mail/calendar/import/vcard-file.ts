/**
 * Splits a vCard file into cards, in linear time. Version 2.1 becomes 3.0, which every CardDAV client reads (RFC 2426 §5). Later
 * versions keep their lines, apart from those with a charset or in quoted-printable. A card gets the UID and names that it lacks.
 */
import { contentDecoder } from '../../content-decoder.ts';
import {
  calendarBytesMax,
  type Component,
  excerptOf,
  firstOf,
  linesOf,
  parameterOf,
  type Property,
  propertyOf,
  quotedParameter,
  textOf,
  unescaped,
  writeLines,
} from '../content-lines.ts';
import { escaped } from '../edit.ts';
import { contentHash, type Entry, type FileText, tooLarge, truncated, type Uids } from './entries.ts';

const encodings = /^(?:QUOTED-PRINTABLE|BASE64|B|[78]BIT)$/i;
/** A larger card is refused without looking for its photo. */
const cardBytesMax = 32 * calendarBytesMax;
const withoutEscapes = /^(?:TEL|EMAIL|URL|UID|PHOTO|LOGO|SOUND|KEY|BDAY|REV|TZ|FBURL)$/;

/** Also joins the soft line breaks of quoted-printable, and base64 or notes that go on without an indent. */
function logicalLines(raw: string): string[] {
  const lines: string[][] = [];
  let encoding = '';
  for (const line of raw.split('\n')) {
    const last = lines.at(-1) ?? [];
    if (encoding === 'QUOTED-PRINTABLE' && last.at(-1)!.endsWith('=') && !/^END:VCARD/i.test(line)) {
      // A fold, unlike a soft break, can fall inside the code of a byte.
      if (/^ [\dA-F]{2}(?:=|$)/.test(line)) last.push(line.slice(1));
      else last.push(last.pop()!.slice(0, -1), line);
    } else if (/^[ \t]/.test(line)) last.push(line.slice(1));
    else if (/^[\w.-]+[;:](?!\/\/)/.test(line)) {
      lines.push([line]);
      encoding = /^[^:]*[;=](QUOTED-PRINTABLE|BASE64|B)[;:]/i.exec(line)?.[1]?.toUpperCase() ?? '';
    } else if (line !== '') last.push(encoding === '' ? `\\n${line}` : line);
  }
  return lines.map((pieces) => pieces.join(''));
}

/** Version 2.1 escapes only semicolons. */
function upgradedValue(name: string, value: string): string {
  if (name === 'GEO') return value.replace(',', ';');
  if (withoutEscapes.test(name)) return value;

  const separator = /^(?:N|ADR|ORG|X-.*)$/.test(name) ? ';' : /^(?:CATEGORIES|NICKNAME)$/.test(name) ? ',' : '';
  return value.replace(/\\[;,]|[\\;,]/g, (found) => (found.length === 2 || found === separator ? found : `\\${found}`));
}

function decodedLine(file: FileText, raw: string, isOld: boolean): string {
  const property = propertyOf(raw);
  if (property === null) return file.decode(raw);

  const { group, name, parameters } = property;
  const types = parameters.get('TYPE') ?? [];
  const encoding = (
    parameterOf(property, 'ENCODING') ||
    (types.find((each) => encodings.test(each)) ?? '')
  ).toUpperCase();
  const charset = parameterOf(property, 'CHARSET');
  if (!isOld && charset === '' && (encoding === '' || encoding === 'B')) return file.decode(raw);

  const isBinary = encoding.startsWith('B') && /^(?:PHOTO|LOGO|SOUND|KEY|X-.*)$/.test(name);
  let value = property.value;
  if (isBinary) value = value.replace(/\s/g, '');
  else {
    const decoder = contentDecoder(encoding === 'B' ? 'base64' : encoding);
    if (decoder !== null)
      value = Buffer.concat([decoder.write(Buffer.from(value, 'latin1')), decoder.end()]).toString('latin1');
    value = file.decode(value, charset);
    if (isOld) value = upgradedValue(name, encoding === '' ? value.replaceAll('\\n', '\n') : value);
  }

  const head = [group === null ? name : `${group}.${name}`, ...(isBinary ? ['ENCODING=b'] : [])];
  for (const [key, values] of parameters) {
    const kept = values
      .filter((each) => each !== '' && !(key === 'TYPE' && encodings.test(each)))
      .map((each) => (key === 'VALUE' && /^url$/i.test(each) ? 'uri' : file.decode(each, charset)))
      .map((each) => (/[",;:\n]/.test(each) ? quotedParameter(each) : each));
    if (kept.length > 0 && /^(?!ENCODING$|CHARSET$)[\w-]+$/.test(key)) head.push(`${key}=${kept.join(',')}`);
  }
  return `${head.join(';')}:${value.replace(/\r\n?|\n/g, '\\n')}`;
}

function cardLines(file: FileText, raw: string): string[] {
  const isOld = !/^VERSION: ?[34]/im.test(raw);
  const lines: string[] = [];
  let agent: string[] | null = null;
  for (const written of logicalLines(raw).slice(1)) {
    const line = decodedLine(file, written, isOld);
    if (/^BEGIN:VCARD/i.test(line)) agent = [line];
    else if (!/^END:VCARD/i.test(line)) (agent ?? lines).push(line);
    else if (agent !== null) {
      lines.push(`${lines.pop()}${escaped([...agent, line].join('\n'))}`);
      agent = null;
    }
  }
  return lines;
}

function displayNameOf(card: Component): string {
  const partsOf = (name: string): string[] => (firstOf(card, name)?.value ?? '').split(/(?<!\\);/).map(unescaped);
  const [family, given, middle, prefix, suffix] = partsOf('N');
  const candidates = [
    textOf(card, 'FN'),
    [prefix, given, middle, family, suffix].filter(Boolean).join(' '),
    ...['ORG', 'NICKNAME', 'EMAIL', 'TEL'].map((name) => partsOf(name)[0]),
  ];
  return candidates.find(Boolean) ?? '';
}

const cardOf = (lines: readonly string[]): Component => ({
  name: 'VCARD',
  properties: lines.flatMap((line) => propertyOf(line.replace(/[^\P{Cc}\t]/gu, '')) ?? []),
  components: [],
});

/** Completes a card. Yields nothing for a repeated one: Takeout has a contact once for each of its labels. */
export function* cardEntries(lines: readonly string[], line: number, share: number, uids: Uids): Generator<Entry> {
  const card = cardOf(lines);
  const title = displayNameOf(card);
  if (title === '') {
    yield { kind: 'refused', line, title, problem: 'It has no name, company, email address or phone number.' };
    return;
  }
  if (!uids.add(contentHash([card]))) return;

  for (const each of lines)
    if (propertyOf(each) === null)
      yield { kind: 'note', line, title, problem: `The malformed line ${excerptOf(each)} is left out.` };

  const version = /^[34].*/.exec(textOf(card, 'VERSION'))?.[0];
  const added = [`VERSION:${version ?? '3.0'}`];
  // Apple's groups name their members by X-ABUID.
  const uid = textOf(card, 'UID') || textOf(card, 'X-ABUID').replace(/:AB\w+$/, '');
  if (uid === '' || uids.count(uid) > 0)
    added.push(`UID:${uids.derive(title, textOf(card, 'EMAIL') || textOf(card, 'TEL'))}`);
  else if (textOf(card, 'UID') === '') added.push(`UID:${escaped(uid)}`);
  if (textOf(card, 'FN') === '') added.push(`FN:${escaped(title)}`);
  if (firstOf(card, 'N') === undefined && version === undefined) added.push(`N:;${escaped(textOf(card, 'FN'))};;;`);

  const first = cardOf(added);
  const rest: Property[] = card.properties.filter(({ name }) => firstOf(first, name) === undefined);
  const written = (kept: Property[]): string =>
    writeLines(linesOf({ ...card, properties: [...first.properties, ...kept] }));
  const fits = (text: string): boolean => Buffer.byteLength(text) <= calendarBytesMax;

  let text = written(rest);
  if (!fits(text)) {
    text = written(rest.filter(({ name }) => !/^(?:PHOTO|LOGO|SOUND|X-MS-CARDPICTURE)$/.test(name)));
    if (!fits(text)) {
      yield { kind: 'refused', line, title, problem: tooLarge };
      return;
    }
    yield { kind: 'note', line, title, problem: 'The photo is left out. With it, the contact has more than 1 MiB.' };
  }
  yield { kind: 'item', line, title, text, share };
}

export function* vcardEntries(file: FileText, uids: Uids): Generator<Entry> {
  for (const { name, raw, line, share, isComplete } of file.blocks()) {
    if (name !== 'VCARD') continue;

    const isReadable = isComplete && raw.length <= cardBytesMax;
    const lines = cardLines(file, isReadable ? raw : raw.slice(0, calendarBytesMax));
    if (isReadable) yield* cardEntries(lines, line, share, uids);
    else
      yield { kind: 'refused', line, title: displayNameOf(cardOf(lines)), problem: isComplete ? tooLarge : truncated };
  }
}
