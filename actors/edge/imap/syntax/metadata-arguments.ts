/** The arguments of GETMETADATA and SETMETADATA (RFC 5464 §5). Entry names are case-insensitive, and come out in lower case. */
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';
import type { MetadataEntry } from '../../../user-data/mailbox/protocol.ts';
import type { ArgumentReader } from './argument-reader.ts';

const nameLengthMax = 255;
const namesMax = 1_000;
const depths: ReadonlyMap<string, number> = new Map([
  ['0', 0],
  ['1', 1],
  ['INFINITY', Number.POSITIVE_INFINITY],
]);

interface MetadataRequest {
  /** Empty for the server. */
  readonly folder: string;
  readonly names: readonly string[];
  readonly depth: number;
  readonly valueBytesMax: number;
}

/** The grammar has the options before the folder, and the examples of the RFC have them after it. Both are accepted. */
export function parseGetMetadata(reader: ArgumentReader): MetadataRequest {
  const options = { depth: 0, valueBytesMax: Number.POSITIVE_INFINITY };
  const readOption = (): void => {
    const option = reader.keyword();
    if (option !== 'MAXSIZE' && option !== 'DEPTH')
      throw new BadSyntax(`Unknown GETMETADATA option ${shown(option)}; expected MAXSIZE or DEPTH`);
    reader.space();
    if (option === 'MAXSIZE') options.valueBytesMax = reader.number();
    else options.depth = readDepth(reader);
  };
  if (reader.isNext('(')) {
    reader.listOf(readOption);
    reader.space();
  }
  const folder = reader.mailboxName();
  const names = new Set<string>();
  const readName = (): void => void names.add(readEntryName(reader));
  while (reader.take(' ')) {
    if (reader.isNext('(')) reader.listOf(() => (reader.isNextOf('DMdm') ? readOption() : readName()));
    else readName();
  }
  if (names.size === 0 || names.size > namesMax) throw new BadSyntax(`Expected 1 to ${namesMax} entry names`);
  return { folder, names: [...names], ...options };
}

export function parseSetMetadata(reader: ArgumentReader): {
  readonly folder: string;
  readonly entries: readonly MetadataEntry<string | null>[];
} {
  const folder = reader.mailboxName();
  reader.space();
  const entries = reader.listOf(() => {
    const name = readEntryName(reader);
    // RFC 5464 §3.2: a name has at least two levels.
    if (name.lastIndexOf('/') === 0)
      throw new BadSyntax(`Entry ${shown(name)} cannot have a value; name an entry below it`);
    reader.space();
    return [name, reader.binaryString()] as const;
  });
  return { folder, entries };
}

function readDepth(reader: ArgumentReader): number {
  const depth = depths.get(reader.keyword());
  if (depth === undefined) throw new BadSyntax('DEPTH must be 0, 1 or infinity');
  return depth;
}

function readEntryName(reader: ArgumentReader): string {
  const name = reader.astring();
  if (name.length > nameLengthMax) throw new BadSyntax(`An entry name is limited to ${nameLengthMax} characters`);
  if (!/^\/(private|shared)(\/[^/]+)*$/i.test(name) || /[^ -~]|[*%]/.test(name)) {
    throw new BadSyntax(
      `Invalid entry name ${shown(name)}; expected /private/NAME or /shared/NAME in ASCII, without *, % or an empty level`,
    );
  }
  return name.toLowerCase();
}
