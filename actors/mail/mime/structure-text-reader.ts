/** Parses the output of `structure-text.ts`. On any other text the result is unspecified, but it terminates. */
import type { AddressEntry, EnvelopeFields, Parameters, Part, Structure } from './structure.ts';

/** A text, a list of values, or NIL. Numbers are texts. */
type Value = string | null | readonly Value[];

export class StructureTextReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  value(): Value {
    while (this.#text.charAt(this.#at) === ' ') this.#at++;
    switch (this.#text.charAt(this.#at)) {
      case '(':
        return this.#list();
      case '"':
        return this.#quoted();
      case '{':
        return this.#literal();
      default:
        return this.#atom();
    }
  }

  #list(): readonly Value[] {
    const values: Value[] = [];
    this.#at++;
    while (this.#at < this.#text.length && this.#text.charAt(this.#at) !== ')') values.push(this.value());
    this.#at++;
    return values;
  }

  #quoted(): string {
    const from = this.#at + 1;
    let end = this.#text.indexOf('"', from);
    const slash = this.#text.indexOf('\\', from);
    if (slash < 0 || slash > end) {
      this.#at = end + 1;
      return this.#text.slice(from, end);
    }
    for (end = slash; end < this.#text.length && this.#text.charAt(end) !== '"'; end++) {
      if (this.#text.charAt(end) === '\\') end++;
    }
    this.#at = end + 1;
    return this.#text.slice(from, end).replace(/\\(.)/gs, '$1');
  }

  #literal(): string {
    const from = this.#text.indexOf('\n', this.#at) + 1;
    const length = Number.parseInt(this.#text.slice(this.#at + 1, from), 10);
    this.#at = from + length;
    return this.#text.slice(from, this.#at);
  }

  #atom(): string | null {
    const from = this.#at;
    while (this.#at < this.#text.length && !' ()'.includes(this.#text.charAt(this.#at))) this.#at++;
    const atom = this.#text.slice(from, this.#at);
    return atom === 'NIL' ? null : atom;
  }
}

export function readEnvelope(reader: StructureTextReader): EnvelopeFields {
  return envelopeOf(reader.value());
}

/** @param places as `packed.ts` has them */
export function readPart(reader: StructureTextReader, places: Iterator<number>): Part {
  return partOf(listOf(reader.value()), places, 0);
}

const textOf = (value: Value | undefined): string | null => (typeof value === 'string' ? value : null);
const listOf = (value: Value | undefined): readonly Value[] => (Array.isArray(value) ? value : []);

function envelopeOf(value: Value): EnvelopeFields {
  const [date, subject, from, sender, replyTo, to, cc, bcc, inReplyTo, messageId] = listOf(value);
  return {
    date: textOf(date),
    subject: textOf(subject),
    from: addressesOf(from),
    sender: addressesOf(sender),
    replyTo: addressesOf(replyTo),
    to: addressesOf(to),
    cc: addressesOf(cc),
    bcc: addressesOf(bcc),
    inReplyTo: textOf(inReplyTo),
    messageId: textOf(messageId),
  };
}

function addressesOf(value: Value | undefined): readonly AddressEntry[] {
  return listOf(value).map((each) => {
    const [name, route, mailbox, host] = listOf(each);
    const entry = { name: textOf(name), mailbox: textOf(mailbox), host: textOf(host) };
    return typeof route === 'string' ? { ...entry, route } : entry;
  });
}

function partOf(values: readonly Value[], places: Iterator<number>, before: number): Part {
  const next = (): number => places.next().value ?? 0;
  const headerFrom = before + next();
  const contentFrom = headerFrom + next();
  const place = { headerFrom, contentFrom, contentTo: contentFrom + next() };
  const count = values.findIndex((each) => !Array.isArray(each));
  if (count > 0) {
    const parts = values.slice(0, count).map((each) => partOf(listOf(each), places, headerFrom));
    const [subtype, parameters, ...rest] = values.slice(count);
    const none = { id: null, description: null, encoding: '7bit', md5: null, lines: 0, message: null };
    const type = { type: 'multipart', subtype: textOf(subtype) ?? '', parameters: parametersOf(parameters) };
    return { ...type, ...none, ...extensionOf(rest), ...place, parts };
  }
  const [type, subtype, parameters, id, description, encoding, , ...more] = values;
  // RFC 9051 §9 body-type-msg: an envelope, the parts, and the lines.
  const message = Array.isArray(more[0]) ? mailOf(more, places, headerFrom) : null;
  const hasLines = message !== null || type === 'text';
  const [lines, md5, ...rest] = hasLines ? more.slice(message === null ? 0 : 2) : ['0', ...more];
  return {
    type: textOf(type) ?? '',
    subtype: textOf(subtype) ?? '',
    parameters: parametersOf(parameters),
    id: textOf(id),
    description: textOf(description),
    encoding: textOf(encoding) ?? '',
    md5: textOf(md5),
    ...extensionOf(rest),
    ...place,
    lines: Number(lines),
    parts: [],
    message,
  };
}

function mailOf([envelope, root]: readonly Value[], places: Iterator<number>, before: number): Structure {
  return { envelope: envelopeOf(envelope ?? null), root: partOf(listOf(root), places, before) };
}

function extensionOf([disposition, languages, location]: readonly Value[]): Pick<
  Part,
  'disposition' | 'languages' | 'location'
> {
  const [type, parameters] = listOf(disposition);
  return {
    disposition: Array.isArray(disposition) ? { type: textOf(type) ?? '', parameters: parametersOf(parameters) } : null,
    languages: typeof languages === 'string' ? [languages] : listOf(languages).map((each) => textOf(each) ?? ''),
    location: textOf(location),
  };
}

function parametersOf(value: Value | undefined): Parameters {
  const texts = listOf(value).map((each) => textOf(each) ?? '');
  return texts.flatMap((name, i) => (i % 2 === 0 ? [[name, texts[i + 1] ?? ''] as const] : []));
}
