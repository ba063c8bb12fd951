/** The names of the properties that stand for header fields, and the forms that each field may have (RFC 8621 §4.1.2, §4.1.3). */
import { type HeaderForm, headerForms, isNamedField, namedFields } from '../../../mail/header-forms.ts';

export interface HeaderProperty {
  readonly name: string;
  readonly lowerName: string;
  readonly form: HeaderForm;
  readonly isAll: boolean;
}

const addressFields = ['from', 'sender', 'reply-to', 'to', 'cc', 'bcc'];
const listFields = ['help', 'unsubscribe', 'subscribe', 'post', 'owner', 'archive'];

/** The fields of RFC 5322 and RFC 2369, with their parsed form. Any other field may have every form. */
const parsedForms: ReadonlyMap<string, HeaderForm> = new Map(
  Object.entries({
    Raw: ['return-path', 'received'],
    Text: ['subject', 'comments', 'keywords'],
    Addresses: addressFields.flatMap((name) => [name, `resent-${name}`]),
    MessageIds: ['message-id', 'in-reply-to', 'references', 'resent-message-id'],
    Date: ['date', 'resent-date'],
    URLs: listFields.map((name) => `list-${name}`),
  }).flatMap(([form, names]) => names.map((name) => [name, form as HeaderForm] as const)),
);

/** Returns null unless the property is `from` or the like, or `header:Name:asForm:all` with a form that the field may have. */
export function headerPropertyOf(property: string): HeaderProperty | null {
  if (isNamedField(property)) {
    const [name, form] = namedFields[property];
    return { name, lowerName: name.toLowerCase(), form, isAll: false };
  }
  const [, name, form = 'Raw', all] = /^header:([!-9;-~]{1,128})(?::as(\w+))?(:all)?$/.exec(property) ?? [];
  if (name === undefined || !Object.hasOwn(headerForms, form)) return null;
  const lowerName = name.toLowerCase();
  const allowed = parsedForms.get(lowerName);
  // RFC 8621 §4.1.2.2 excludes these, but Twake Mail reads and writes them as text.
  const isTolerated = form === 'Text' && (allowed === 'URLs' || lowerName === 'return-path');
  if (allowed !== undefined && form !== 'Raw' && !isTolerated && form.replace('Grouped', '') !== allowed) return null;
  return { name, lowerName, form: form as HeaderForm, isAll: all !== undefined };
}
