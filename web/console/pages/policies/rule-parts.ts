/** The form fields of each condition and action, and the conversion between a rule and their values. The server validates them. */
import type { Action, Condition } from '../../../../actors/delivery/rules/protocol.ts';
import type { Field } from '../parts.ts';

/** The values of a condition's or an action's fields, with its `kind`. */
export type Draft = Readonly<Record<string, string>>;

export interface PartForm {
  readonly label: string;
  readonly hint?: string;
  /** Keyed by the property of the condition or action. */
  readonly fields: Readonly<Record<string, Field>>;
}

const megabyte = 1024 * 1024;
const plain = { required: true, autocapitalize: 'off', autocomplete: 'off', spellcheck: false };

const lines = (label: string, hint: string): Field => ({
  label,
  hint: `One per line; any of them counts. ${hint}`,
  input: { ...plain, rows: 3 },
});

const negation = (yes: string, no: string): Field => ({
  label: 'Applies if',
  options: [
    { value: '', label: yes },
    { value: 'on', label: no },
  ],
});

const listed = negation('it is one of these', 'it is none of these');
const addresses = lines('Addresses or domains', 'For example ann@example.org, example.org or *@*.example.org.');
const people = {
  isNegated: listed,
  values: lines('Accounts', 'For example ann@example.org. It covers all addresses of the account.'),
};
const membership = {
  isNegated: negation('they are a member', 'they are not a member'),
  values: lines('Groups', 'For example sales@example.org.'),
};
const attached = negation('an attachment matches', 'no attachment matches');
const above = negation('it is above', 'it is not above');
const textFields = {
  match: {
    label: 'Comparison',
    value: 'contains',
    options: [
      { value: 'contains', label: 'Contains the text' },
      { value: 'is', label: 'Is exactly the text' },
      { value: 'matches', label: 'Pattern with * and ?' },
      { value: 'regex', label: 'Regular expression' },
    ],
  },
  isNegated: negation('it matches', 'it does not match'),
  values: lines('Words or phrases', 'Capitals and accents make no difference.'),
};

export const conditionForms: Readonly<Record<Condition['kind'], PartForm>> = {
  sender: { label: 'Address of the sender', fields: { isNegated: listed, values: addresses } },
  senderAccount: { label: 'Account of the sender', fields: people },
  recipientAccount: { label: 'Account of the recipient', fields: people },
  recipient: {
    label: 'Address of the recipient',
    hint: 'For a person here, choose "Account of the recipient", which covers all their addresses.',
    fields: { isNegated: listed, values: addresses },
  },
  senderGroup: { label: 'Group of the sender', fields: membership },
  recipientGroup: { label: 'Group of the recipient', fields: membership },
  text: { label: 'Subject or body', fields: textFields },
  header: {
    label: 'One header, such as Subject',
    fields: { name: { label: 'Header name', value: 'Subject', input: plain }, ...textFields },
  },
  attachmentName: {
    label: 'Name of an attachment',
    fields: { isNegated: attached, values: lines('File names or endings', 'For example exe, .js or invoice*.zip.') },
  },
  zippedName: {
    label: 'Name inside a ZIP file',
    hint: 'A ZIP file inside another is not opened. Add the ending zip to match those too.',
    fields: {
      isNegated: negation('a file inside matches', 'no file inside matches'),
      values: lines('File names or endings', 'For example exe, .js or invoice*.pdf.'),
    },
  },
  attachmentType: {
    label: 'Type of an attachment',
    fields: { isNegated: attached, values: lines('Media types', 'For example application/pdf or video/*.') },
  },
  sizeOver: {
    label: 'Size of the message',
    fields: {
      isNegated: above,
      bytes: { label: 'Size in MB', input: { required: true, type: 'number', min: 0, step: 'any' } },
    },
  },
  spamScoreOver: {
    label: 'Spam score',
    hint: 'The higher the score, the more a message looks like spam.',
    fields: { isNegated: above, score: { label: 'Score', input: { required: true, type: 'number', step: 'any' } } },
  },
  authentication: {
    label: 'Proof of the sender',
    hint: 'The checks that show whether incoming mail is from the domain that it names.',
    fields: {
      isNegated: negation('it has one of these results', 'it has none of these results'),
      values: {
        label: 'Results',
        value: 'dmarc-fail',
        isMultiple: true,
        options: [
          { value: 'dmarc-fail', label: 'From may be forged (DMARC fails)' },
          { value: 'dmarc-pass', label: 'From is confirmed (DMARC passes)' },
          { value: 'spf-fail', label: 'Server is not permitted (SPF fails)' },
          { value: 'spf-pass', label: 'Server is permitted (SPF passes)' },
          { value: 'dkim-fail', label: 'Signature is invalid (DKIM fails)' },
          { value: 'dkim-pass', label: 'Signature is valid (DKIM passes)' },
        ],
      },
    },
  },
  impersonation: {
    label: 'Outsider with the name of a colleague',
    hint: 'The message comes from outside, and its sender uses the name of an account.',
    fields: { isNegated: negation('this is the case', 'this is not the case') },
  },
};

export const actionForms: Readonly<Record<Action['kind'], PartForm>> = {
  quarantine: { label: 'Hold in quarantine', hint: 'It is delivered only if an operator releases it.', fields: {} },
  reject: {
    label: 'Reject',
    hint: 'It is not delivered. The only other action can be a copy to an archive.',
    fields: {
      text: {
        label: 'Reason for the sender',
        value: 'The message violates a mail policy',
        hint: 'Without accents or other special letters.',
        input: { required: true, maxLength: 200 },
      },
    },
  },
  junk: { label: 'Deliver to the Junk folder', fields: {} },
  tagSubject: {
    label: 'Tag the subject',
    fields: { tag: { label: 'Tag', hint: 'External becomes [External].', input: { required: true, maxLength: 64 } } },
  },
  footer: {
    label: 'Add a footer',
    fields: {
      text: {
        label: 'Footer',
        hint: 'Plain text. If you leave it empty, it is made from the HTML version.',
        input: { rows: 3, maxLength: 4_000 },
      },
      html: {
        label: 'HTML version',
        hint: 'Optional, for links, colours and a logo. A picture needs an https address. Scripts and style sheets are removed.',
        input: { rows: 3, spellcheck: false },
      },
    },
  },
  addHeader: {
    label: 'Add a header',
    hint: 'Readers do not see it, but their filters do.',
    fields: {
      name: { label: 'Header name', input: { ...plain, placeholder: 'X-Policy' } },
      value: { label: 'Header value', input: { required: true, maxLength: 500 } },
    },
  },
  archive: {
    label: 'Send a copy to an archive',
    hint: 'The sender and the recipients do not see the copy.',
    fields: { address: { label: 'Address of the archive', input: { ...plain, inputMode: 'email' } } },
  },
  redirect: {
    label: 'Redirect',
    hint: 'The original recipients do not get it.',
    fields: { address: { label: 'New recipient', input: { ...plain, inputMode: 'email' } } },
  },
  requireTls: {
    label: 'Require an encrypted connection',
    hint: 'It is sent to another server only over TLS with a valid certificate.',
    fields: {},
  },
};

export const copiesMail = (kind: string | undefined): boolean => kind === 'archive' || kind === 'redirect';

export function emptyDraft(forms: Readonly<Record<string, PartForm>>, kind: string): Draft {
  return {
    kind,
    ...Object.fromEntries(Object.entries(forms[kind]!.fields).map(([name, { value = '' }]) => [name, value])),
  };
}

export function draftOf(part: Condition | Action): Draft {
  const textOf = (name: string, value: unknown): string => {
    if (Array.isArray(value)) return value.join(part.kind === 'authentication' ? ' ' : '\n');
    if (name === 'bytes') return String(Number(value) / megabyte);
    return value === true ? 'on' : String(value);
  };
  return Object.fromEntries(Object.entries(part).map(([name, value]) => [name, textOf(name, value)]));
}

/** The server splits a line that has several addresses, endings or types. */
function valuesOf(kind: string | undefined, text: string): string[] {
  const values = text.split(kind === 'authentication' ? ' ' : '\n');
  return values.map((value) => value.trim()).filter((value) => value !== '');
}

export function partOf<Part extends Condition | Action>(draft: Draft): Part {
  const valueOf = (name: string, text: string): unknown => {
    if (name === 'values') return valuesOf(draft['kind'], text);
    if (name === 'bytes') return Math.round(Number(text) * megabyte);
    if (name === 'html') return text.trim() || undefined;
    if (name === 'isNegated') return text !== '';
    return name === 'score' ? Number(text) : text;
  };
  return Object.fromEntries(Object.entries(draft).map(([name, text]) => [name, valueOf(name, text)])) as Part;
}
