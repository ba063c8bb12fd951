/** `[1.2.HEADER.FIELDS (From To)]`: a part of a message, and what of it (RFC 9051 §6.4.5.1). */
import type { ArgumentReader } from './argument-reader.ts';
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';

/** `[1, 2]` for `1.2`; empty for the message itself. */
export type PartNumbers = readonly number[];

export interface Section {
  readonly part: PartNumbers;
  /** null: all of it. */
  readonly text: 'HEADER' | 'HEADER.FIELDS' | 'HEADER.FIELDS.NOT' | 'TEXT' | 'MIME' | null;
  /** Of HEADER.FIELDS and HEADER.FIELDS.NOT, as the client wrote them. */
  readonly fields: readonly string[];
}

export const wholeMessage: Section = { part: [], text: null, fields: [] };

const texts: ReadonlySet<string> = new Set(['HEADER', 'HEADER.FIELDS', 'HEADER.FIELDS.NOT', 'TEXT', 'MIME']);
const specification = /^((?:[1-9]\d{0,8}(?:\.|$))*)(.*)$/;
/** Wider than RFC 5322 §3.6.8 ftext: a name that no field can have matches nothing. */
const fieldName = /^[ -~]{0,1000}$/;
const atomic = /^[^\\"(){%* ]+$/;

/** With its brackets. `label` is how the response names it. @throws {BadSyntax} */
export function readSection(reader: ArgumentReader): { readonly section: Section; readonly label: string } {
  reader.expect('[');
  if (reader.take(']')) return { section: wholeMessage, label: '[]' };
  const written = reader.keyword();
  const [, numbers, rest] = specification.exec(written)!;
  const text = rest === '' && !written.endsWith('.') ? null : rest!;
  if ((text !== null && !texts.has(text)) || (text === 'MIME' && numbers === ''))
    throw new BadSyntax(`Invalid section ${shown(written)}`);
  const part = numbers === '' ? [] : numbers!.replace(/\.$/, '').split('.').map(Number);
  const hasFields = text?.startsWith('HEADER.FIELDS') === true;
  if (hasFields) reader.space();
  const fields = hasFields ? reader.listOf(() => readField(reader)) : [];
  reader.expect(']');
  const label = hasFields ? `[${written} (${fields.map(formatField).join(' ')})]` : `[${written}]`;
  return { section: { part, text: text as Section['text'], fields }, label };
}

function readField(reader: ArgumentReader): string {
  const name = reader.astring();
  if (!fieldName.test(name)) throw new BadSyntax(`${shown(name)} is not a valid header field name`);
  return name;
}

const formatField = (name: string): string => (atomic.test(name) ? name : `"${name.replace(/["\\]/g, '\\$&')}"`);
