/** Reads and writes the ATTACH lines of an event (RFC 5545 §3.8.1.1). A line that the user has not removed stays as it is. */
import { refused } from '../../../../runtime/base/errors.ts';
import {
  type Component,
  firstOf,
  type Property,
  parameterOf,
  propertiesOf,
  unescaped,
} from '../../../mail/calendar/content-lines.ts';
import { newProperty } from '../../../mail/calendar/edit.ts';
import { attachmentNameOf, webUrl } from '../../../mail/calendar/invitation.ts';
import type { Attachment } from './shapes.ts';

const nameLengthMax = 255;
/** For all files of one event. In base64 they leave a third of an item free for its guests and their answers. */
const embeddedBytesMax = 500 * 1024;

/** Drops the characters that could name a folder, or reverse the letters of an extension. */
const fileName = (text: string): string =>
  text
    .replace(/[\p{Cc}\p{Bidi_Control}]/gu, '')
    .replace(/[/\\]/g, '_')
    .trim()
    .slice(0, nameLengthMax)
    .toWellFormed();

const mediaType = (text: string): string => (/^[\w.+-]{1,127}\/[\w.+-]{1,127}$/.test(text) ? text.toLowerCase() : '');

function attachmentOf(line: Property): Attachment {
  const value = line.value.trim();
  const isEmbedded = parameterOf(line, 'ENCODING').toUpperCase() === 'BASE64';
  const url = isEmbedded ? null : (webUrl(unescaped(value))[0] ?? null);
  const given = attachmentNameOf(line);
  return {
    name: fileName(given ?? (isEmbedded || url !== null ? '' : value)),
    type: mediaType(parameterOf(line, 'FMTTYPE')),
    url,
    data: isEmbedded ? Buffer.from(value, 'base64').toString('base64') : null,
  };
}

export const attachmentsIn = (part: Component): Attachment[] =>
  propertiesOf(part, 'ATTACH')
    .filter(({ value }) => value.trim() !== '')
    .map(attachmentOf);

function lineOf({ name, type, url, data }: Attachment): Property[] {
  const shown = fileName(name);
  const parameters = { ...(mediaType(type) && { FMTTYPE: mediaType(type) }), ...(shown && { FILENAME: shown }) };
  if (data !== null) {
    const names = shown && { 'X-FILENAME': shown, 'X-APPLE-FILENAME': shown };
    return [newProperty('ATTACH', data, { ...parameters, ...names, ENCODING: 'BASE64', VALUE: 'BINARY' })];
  }
  if (url === null) return [];

  const [checked] = webUrl(url);
  if (checked !== undefined) return [newProperty('ATTACH', checked, parameters)];
  throw refused('invalidData', {
    problem: `${JSON.stringify(url.slice(0, 200))} is not a web address.`,
    fix: 'use a link that starts with https:// or http://, and has no user name.',
  });
}

const idOf = ({ name, url, data }: Attachment): string => JSON.stringify([name, url, data]);

/**
 * Applies the difference between two lists, so that attachments which another device has added or removed stay so.
 * @throws {OperationError} `invalidData` or `tooLarge`
 */
export function withAttachments(part: Component, base: readonly Attachment[], mine: readonly Attachment[]): Component {
  const before = new Set(base.map(idOf));
  const after = new Map(mine.map((each) => [idOf(each), each]));
  const isRemoved = (id: string): boolean => before.has(id) && !after.has(id);
  const kept = part.properties.filter((line) => line.name !== 'ATTACH' || !isRemoved(idOf(attachmentOf(line))));

  const stored = new Set(attachmentsIn(part).map(idOf));
  const added = [...after]
    .flatMap(([id, each]) => (before.has(id) ? [] : lineOf(each)))
    .filter((line) => !stored.has(idOf(attachmentOf(line))));
  const next = { ...part, properties: [...kept, ...added] };

  const sizeBytes = attachmentsIn(next).reduce((sum, { data }) => sum + Buffer.byteLength(data ?? '', 'base64'), 0);
  if (sizeBytes > embeddedBytesMax && added.some((line) => line.parameters.has('ENCODING')))
    throw refused('tooLarge', {
      problem: `The files of the event have ${sizeBytes} bytes, and the limit is ${embeddedBytesMax}.`,
      fix: 'attach a link instead.',
    });
  return next;
}

/** Each occurrence that is changed or answered by itself copies the series. With a file, the item would soon have no space for answers. */
export function requireNoFileInSeries(master: Component | undefined, base: readonly Attachment[]): void {
  if (master === undefined || !(firstOf(master, 'RRULE') ?? firstOf(master, 'RDATE'))) return;

  const known = new Set(base.map(({ data }) => data));
  if (attachmentsIn(master).some(({ data }) => data !== null && !known.has(data)))
    throw refused('tooLarge', {
      problem: 'A file cannot be attached to an entire series.',
      fix: 'attach it to one occurrence, or attach a link instead.',
    });
}
