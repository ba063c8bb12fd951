/**
 * Converts a draft into the Email object of a create, and an email of any client back into a draft. Pure.
 *
 * Another client may send a saved draft as it is. Its own header field therefore holds no address and no text of the user.
 */
import { escapeHtml } from '../../common/safe-text.ts';
import type { Address, BodyPart, Identity, Message } from '../data/objects.ts';
import { type AddressField, type Attachment, type Draft, newDraft } from './draft.ts';

const notesProperty = 'header:X-Ringpost-Draft:asText';

/** What a saved version needs to open as it was. */
interface Notes {
  readonly revision: number;
  /** Of the attachments, in the order of their parts. */
  readonly keys: readonly string[];
  /** The lengths of the user's own text and HTML, if a quote follows. */
  readonly own: readonly [text: number, html: number] | null;
  readonly original: Draft['original'];
}

export type StoredEmail = Message & { readonly id: string; readonly [notesProperty]: string | null };

/** The properties that `notesOf` and `blobsByKey` read. */
export const versionProperties = ['messageId', 'attachments', notesProperty];
export const draftProperties = [
  ...versionProperties,
  ...['from', 'replyTo', 'to', 'cc', 'bcc', 'subject', 'inReplyTo', 'references', 'textBody', 'htmlBody', 'bodyValues'],
];

const quoteStart = '<div class="ringpost-quote">';
const quoteEnd = '</div>';
const withLineFeeds = (text: string): string => text.replace(/\r\n?/g, '\n');

const htmlOf = (text: string): string => `<div>${escapeHtml(text).replaceAll('\n', '<br>')}</div>`;
const isMessageId = (id: string): boolean => /^[^\s<>\p{C}]{1,300}$/u.test(id);

/** Whether the address survives a header field unchanged. The server decides whether it can be sent to. */
export const isWritable = ({ email }: Address): boolean =>
  /^(?:[^\s"(),:;<>@[\\\]\p{C}]{1,100}|"[ !#-[\]-~]{1,100}")@(?:[^\s"(),:;<>@[\\\]\p{C}]{1,255}|\[[\w:.]{1,60}\])$/u.test(
    email,
  );

const refersTo = (html: string, cid: string): boolean =>
  [cid, encodeURIComponent(cid.toWellFormed()), encodeURI(cid.toWellFormed()), cid.replaceAll('&', '&amp;')].some(
    (form) => html.includes(`cid:${form}`),
  );

/** The attachments that belong into the message, in the order in which the server lists their parts. */
export function includedFiles({ html, quote, attachments }: Draft): readonly Attachment[] {
  const all = html === null ? '' : html + (quote?.html ?? '');
  return [
    ...attachments.filter(({ cid }) => cid !== null && refersTo(all, cid)),
    ...attachments.filter(({ cid }) => cid === null),
  ];
}

const domainOf = ({ from }: Draft): string => /@([a-z\d.-]{1,200})$/i.exec(from.email)?.[1] ?? 'webmail.invalid';

/** The server does not keep a replaced version with this prefix among the deleted mail. */
export const versionMessageId = (draft: Draft): string => `autosave.${draft.id}@${domainOf(draft)}`;
export const finalMessageId = (draft: Draft, revision: number): string => `${draft.id}.${revision}@${domainOf(draft)}`;

/** Text that is no address yet becomes the name of an empty address, which keeps it in its own field. */
function addressesOf(draft: Draft, field: AddressField): readonly Address[] {
  const unfinished = (text: string): Address[] =>
    text.trim() === '' ? [] : [{ name: text.slice(0, 20_000), email: '' }];
  const listed = draft[field].flatMap((each) =>
    isWritable(each) ? each : unfinished(each.name ? `${each.name} <${each.email}>` : each.email),
  );
  return [...listed, ...unfinished(draft.typed[field])];
}

/** @param revision of a saved version; null for the message that is sent */
export function emailOf(draft: Draft, files: readonly Attachment[], revision: number | null): Record<string, unknown> {
  const { quote } = draft;
  const [ownText, ownHtml] = [withLineFeeds(draft.text), withLineFeeds(draft.html ?? '')];
  const text = quote === null ? ownText : `${ownText}\n\n${quote.text}`;
  const html = quote === null ? ownHtml : ownHtml + quoteStart + quote.html + quoteEnd;
  const [hasHtml, hasText] = [draft.html !== null, draft.html === null || text !== ''];
  const own = quote && ([ownText.length, ownHtml.length] as const);
  const notes = { revision, keys: files.map(({ key }) => key), own, original: draft.original };
  return {
    from: [draft.from],
    replyTo: draft.replyTo.filter(isWritable),
    to: addressesOf(draft, 'to'),
    cc: addressesOf(draft, 'cc'),
    bcc: addressesOf(draft, 'bcc'),
    subject: draft.subject,
    inReplyTo: draft.inReplyTo.filter(isMessageId),
    references: draft.references.filter(isMessageId),
    ...(revision !== null && { [notesProperty]: JSON.stringify(notes) }),
    bodyValues: { ...(hasText && { text: { value: text } }), ...(hasHtml && { html: { value: html } }) },
    ...(hasText && { textBody: [{ partId: 'text' }] }),
    ...(hasHtml && { htmlBody: [{ partId: 'html' }] }),
    attachments: files.map(({ blobId, name, type, cid }) => ({
      blobId,
      name: name.slice(-255).toWellFormed(),
      type: /^(?!multipart\/)[\w.+-]{1,100}\/[\w.+-]{1,100}(?:; charset=[\w-]{1,40})?$/i.test(type)
        ? type
        : 'application/octet-stream',
      ...(cid !== null && isMessageId(cid) ? { cid, disposition: 'inline' } : { disposition: 'attachment' }),
    })),
  };
}

/** Returns null unless the field is well-formed and fits the email, which another client may have changed. */
export function notesOf(email: Pick<StoredEmail, 'attachments' | typeof notesProperty>): Notes | null {
  try {
    const { revision, keys, own, original } = JSON.parse(email[notesProperty] ?? '') as Notes;
    const areTexts = (...values: unknown[]): boolean => values.every((each) => typeof each === 'string');
    const isValid =
      Array.isArray(keys) &&
      areTexts(...keys) &&
      new Set(keys).size === email.attachments.length &&
      [revision, ...(own ?? [])].every(Number.isSafeInteger) &&
      (original === null ||
        (areTexts(original.accountId, original.emailId) && ['$answered', '$forwarded'].includes(original.keyword)));
    return isValid ? { revision, keys, own: own ?? null, original } : null;
  } catch {
    return null;
  }
}

export const blobsByKey = (email: StoredEmail): ReadonlyMap<string, string | null> =>
  new Map(notesOf(email)?.keys.map((key, at) => [key, email.attachments[at]?.blobId ?? null]));

const isText = ({ type }: BodyPart): boolean => type === 'text/plain' || type === 'text/html';
const cidOf = (part: BodyPart): string => part.cid ?? `${part.blobId}@part`;

function bodyOf(
  { textBody, htmlBody, bodyValues }: StoredEmail,
  notes: Notes | null,
): Pick<Draft, 'html' | 'text' | 'quote'> {
  const valueOf = ({ partId }: BodyPart): string => withLineFeeds(bodyValues[partId ?? '']?.value ?? '');
  const shown = (part: BodyPart): string => {
    if (isText(part)) return part.type === 'text/html' ? valueOf(part) : htmlOf(valueOf(part));
    return part.type.startsWith('image/') ? `<img src="cid:${escapeHtml(cidOf(part))}">` : '';
  };
  const text = textBody
    .filter(({ type }) => type === 'text/plain')
    .map(valueOf)
    .join('\n');
  const html = htmlBody.some(({ type }) => type === 'text/html') ? htmlBody.map(shown).join('') : null;
  const [textEnd = -1, htmlEnd = -1] = notes?.own ?? [];
  const hasQuote = textEnd >= 0 && text.startsWith('\n\n', textEnd) && (html?.startsWith(quoteStart, htmlEnd) ?? true);
  if (!hasQuote) return { html, text, quote: null };
  const quoted = text.slice(textEnd + 2);
  const quotedHtml = html?.slice(htmlEnd + quoteStart.length, html.lastIndexOf(quoteEnd)) ?? htmlOf(quoted);
  return {
    html: html?.slice(0, htmlEnd) ?? null,
    text: text.slice(0, textEnd),
    quote: { text: quoted, html: quotedHtml },
  };
}

/** @param identities at least one */
export function draftOf(email: StoredEmail, accountId: string, identities: readonly Identity[]): Draft {
  const notes = notesOf(email);
  const body = bodyOf(email, notes);
  const html = (body.html ?? '') + (body.quote?.html ?? '');
  // Some clients put images between the parts of the text, where JMAP does not list them as attachments.
  const between = [...email.htmlBody, ...email.textBody].filter((part) => !isText(part));
  const parts = new Map([...email.attachments, ...between].map((part) => [part.blobId, part]));
  const attachments = [...parts.values()].map((part, at): Attachment => {
    const { blobId, size, name, type, charset } = part as BodyPart & { readonly charset?: string | null };
    const cid = body.html !== null && refersTo(html, cidOf(part)) ? cidOf(part) : null;
    const fullType = charset && charset !== 'us-ascii' ? `${type}; charset=${charset}` : type;
    return { key: notes?.keys[at] ?? String(blobId), name: name ?? '', type: fullType, size, cid, accountId, blobId };
  });
  const author = email.from?.[0];
  const address = author?.email.toLowerCase() ?? '';
  const candidates = [address, address.replace(/\+[^@]*@/, '@'), address.replace(/^[^@]*/, '*')];
  const identity = candidates.map((each) => identities.find((one) => one.email.toLowerCase() === each)).find(Boolean);
  const { id: identityId, name, email: ownAddress } = identity ?? identities[0]!;
  const listed = (field: AddressField): Address[] => (email[field] ?? []).filter((each) => each.email !== '');
  const typed = (field: AddressField): string =>
    (email[field] ?? []).flatMap((each) => (each.email === '' ? (each.name ?? []) : [])).join(', ');
  return newDraft({
    identityId,
    from: identity && author ? author : { name, email: ownAddress },
    replyTo: email.replyTo ?? [],
    to: listed('to'),
    cc: listed('cc'),
    bcc: listed('bcc'),
    typed: { to: typed('to'), cc: typed('cc'), bcc: typed('bcc') },
    subject: email.subject ?? '',
    ...body,
    attachments,
    inReplyTo: email.inReplyTo ?? [],
    references: email.references ?? [],
    original: notes?.original ?? null,
  });
}
