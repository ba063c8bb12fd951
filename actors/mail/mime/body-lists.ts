/** Decides which parts of a message a client shows as its body, and which as attachments (RFC 8621 §4.1.4). */
import { decodedText, headerForms, printable } from '../header-forms.ts';
import { extendedValueText, parameterOf } from './parameters.ts';
import type { Parameters, Part } from './structure.ts';

export type BodyLists = Readonly<Record<'textBody' | 'htmlBody' | 'attachments', readonly Part[]>>;

/** The parts with content, depth first. An attached message is one part. */
export const leavesOf = (part: Part): readonly Part[] =>
  part.parts.length === 0 ? [part] : part.parts.flatMap(leavesOf);

export function fileNameOf({ disposition, parameters }: Part): string | null {
  if (disposition === null && !parameters.some(([name]) => name.startsWith('name'))) return null;

  const textOf = (list: Parameters, name: string): string => {
    const extended = parameterOf(list, `${name}*`);
    return extended === null ? decodedText(parameterOf(list, name) ?? '') : printable(extendedValueText(extended));
  };
  return textOf(disposition?.parameters ?? [], 'filename') || textOf(parameters, 'name') || null;
}

/** Returns a Content-ID without its brackets. */
export const contentIdOf = (id: string | null): string | null =>
  id ? (headerForms.URLs(id)?.[0] ?? headerForms.Raw(id)) : null;

/** RFC 2387 §3.2. Some senders put the pictures first without naming a start. */
export function relatedRootOf({ parameters, parts }: Part): Part {
  const start = contentIdOf(parameterOf(parameters, 'start'));
  const texts = parts.filter(({ type }) => type === 'text' || type === 'multipart');
  return texts.find(({ id }) => start !== null && contentIdOf(id) === start) ?? texts[0] ?? parts[0]!;
}

/** Follows the algorithm that the RFC suggests. */
export function bodyListsOf(root: Part): BodyLists {
  const [textBody, htmlBody]: [Part[], Part[]] = [[], []];
  addBodies([root], 'mixed', false, { plain: textBody, html: htmlBody });
  const [inText, inHtml] = [new Set(textBody), new Set(htmlBody)];
  const attachments = leavesOf(root).filter((part) =>
    isMedia(part) ? !(inText.has(part) && inHtml.has(part)) : !inText.has(part) && !inHtml.has(part),
  );
  return { textBody, htmlBody, attachments };
}

/** A list is null within a branch of an alternative that has turned out to be for the other list. */
type Bodies = Record<'plain' | 'html', Part[] | null>;

const isMedia = ({ type }: Part): boolean => type === 'image' || type === 'audio' || type === 'video';

function addBodies(parts: readonly Part[], multipart: string, isInAlternative: boolean, bodies: Bodies): void {
  const [plainBefore, htmlBefore] = [bodies.plain?.length, bodies.html?.length];
  for (const [at, part] of parts.entries()) {
    const { type, subtype } = part;
    if (type === 'multipart') {
      const inner = subtype === 'related' ? [...new Set([relatedRootOf(part), ...part.parts])] : part.parts;
      addBodies(inner, subtype, isInAlternative || subtype === 'alternative', { ...bodies });
      continue;
    }
    const text = type === 'text' && (subtype === 'plain' || subtype === 'html') ? subtype : null;
    if (part.disposition?.type === 'attachment' || (text === null && !isMedia(part))) continue;
    if (at > 0 && (multipart === 'related' || (text !== null && fileNameOf(part) !== null))) continue;
    if (multipart === 'alternative') {
      if (text !== null) bodies[text]?.push(part);
      continue;
    }
    if (isInAlternative && text !== null) bodies[text === 'plain' ? 'html' : 'plain'] = null;
    bodies.plain?.push(part);
    bodies.html?.push(part);
  }
  const { plain, html } = bodies;
  if (multipart !== 'alternative' || plain === null || html === null) return;
  // An alternative with only one version supplies both lists.
  if (plain.length === plainBefore) plain.push(...html.slice(htmlBefore));
  else if (html.length === htmlBefore) html.push(...plain.slice(plainBefore));
}
