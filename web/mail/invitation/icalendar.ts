/** Reads and writes the content lines of iCalendar (RFC 5545 §3.1). Reading never throws, and takes time linear in the text. */

export interface Property {
  /** In upper case, like the names of parameters and components. */
  readonly name: string;
  readonly parameters: ReadonlyMap<string, string>;
  /** Still escaped. */
  readonly value: string;
  /** The unfolded line. */
  readonly line: string;
}

export interface Component {
  readonly name: string;
  readonly properties: Property[];
  readonly components: Component[];
}

export const calendarBytesMax = 1024 * 1024;
const depthMax = 8;
const lineBytesMax = 75;

/** Unfolds before it decodes, because some programs fold within a character. */
export function decodeCalendar(bytes: Uint8Array, charset?: string | null): string {
  const isFold = (at: number): boolean => bytes[at] === 0x0a && (bytes[at + 1] === 0x20 || bytes[at + 1] === 0x09);
  const unfolded = bytes.filter((byte, at) => !(isFold(at) || isFold(at - 1) || (byte === 0x0d && isFold(at + 1))));
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(unfolded);
  } catch {
    return new TextDecoder(/^(?:iso-8859-[1-9]|windows-125[0-8])$/i.test(charset ?? '') ? charset! : 'latin1').decode(
      unfolded,
    );
  }
}

function propertyOf(line: string): Property | null {
  const name = /^[\w-]+/.exec(line)?.[0];
  if (name === undefined) return null;
  const parameters = new Map<string, string>();
  let at = name.length;
  while (line[at] === ';') {
    const from = ++at;
    for (let isQuoted = false; at < line.length && (isQuoted || !';:'.includes(line[at]!)); at++)
      if (line[at] === '"') isQuoted = !isQuoted;
    const [key = '', ...rest] = line.slice(from, at).split('=');
    // RFC 6868
    const value = rest
      .join('=')
      .replaceAll('"', '')
      .replace(/\^([n'^])/g, (_, code: string) => (code === 'n' ? ' ' : code === '^' ? '^' : '"'));
    parameters.set(key.toUpperCase(), value);
  }
  return line[at] === ':' ? { name: name.toUpperCase(), parameters, value: line.slice(at + 1), line } : null;
}

/** Returns the first VCALENDAR. Malformed lines are skipped. */
export function parseCalendar(text: string): Component | null {
  const root: Component = { name: '', properties: [], components: [] };
  const open = [root];
  const unfolded = text.slice(0, calendarBytesMax).replace(/\r?\n[ \t]/g, '');
  for (const line of unfolded.split('\n')) {
    // Lines are copied into a reply, where a control character could start another.
    const property = propertyOf(line.replace(/[^\P{Cc}\t]|^\uFEFF/gu, ''));
    if (property === null) continue;
    const current = open.at(-1)!;
    if (property.name === 'BEGIN') {
      if (open.length > depthMax) return null;
      const inner: Component = { name: property.value.trim().toUpperCase(), properties: [], components: [] };
      current.components.push(inner);
      open.push(inner);
    } else if (property.name !== 'END') current.properties.push(property);
    else if (current !== root) open.pop();
  }
  return componentsOf(root, 'VCALENDAR')[0] ?? null;
}

export const componentsOf = ({ components }: Component, name: string): Component[] =>
  components.filter((each) => each.name === name);

export const propertiesOf = ({ properties }: Component, name: string): Property[] =>
  properties.filter((each) => each.name === name);

export const firstOf = ({ properties }: Component, name: string): Property | undefined =>
  properties.find((each) => each.name === name);

/** §3.3.11. Empty if the property is missing. */
export const textOf = (component: Component, name: string): string =>
  (firstOf(component, name)?.value ?? '')
    .replace(/\\([\\;,nN])/g, (_, code: string) => (code.toLowerCase() === 'n' ? '\n' : code))
    .trim();

export const linesOf = ({ name, properties, components }: Component): string[] => [
  `BEGIN:${name}`,
  ...properties.map(({ line }) => line),
  ...components.flatMap(linesOf),
  `END:${name}`,
];

/** Folds at 75 bytes, between characters. */
export function writeCalendar(lines: readonly string[]): string {
  let text = '';
  for (const line of lines) {
    let bytes = 0;
    for (const character of line) {
      const code = character.codePointAt(0)!;
      const size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
      if (bytes + size > lineBytesMax) [text, bytes] = [`${text}\r\n `, 1];
      text += character;
      bytes += size;
    }
    text += '\r\n';
  }
  return text;
}
