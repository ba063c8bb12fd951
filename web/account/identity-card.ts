/** The name and the signature of each address that the user can send from. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Button } from '../common/button.ts';
import { FormDialog, showDialog } from '../common/dialog.ts';
import { Form, SelectField, TextField } from '../common/form.ts';
import { Card } from '../common/layout.ts';
import { Notice } from '../common/states.ts';
import { toast } from '../common/toast.ts';
import { errorOf, jmap } from '../mail/data/jmap.ts';
import { store } from '../mail/data/store.ts';
import type { Identity } from '../mail/data/objects.ts';
import { MailIcon } from '../mail/icons.ts';
import { account } from '../mail/words/account.ts';
import { htmlOfRuns, linkOf, type Run, runsOfHtml, textOfRuns } from './signature-text.ts';

const words = account.settings;

export function IdentityCard({ initial }: { readonly initial: readonly Identity[] }): VNode<any> {
  const [identities, setIdentities] = useState(initial);
  const [chosenId, choose] = useState(initial[0]?.id);
  const save = async (id: string, patch: Partial<Identity>): Promise<void> => {
    const [{ notUpdated }] = await jmap([['Identity/set', { accountId: store.ownId, update: { [id]: patch } }]]);
    if (notUpdated?.[id]) throw errorOf(notUpdated[id]);
    setIdentities((all) => all.map((each) => (each.id === id ? { ...each, ...patch } : each)));
  };
  const options = identities.map(({ id, email }) => ({ value: id, label: email }));
  return h(
    Card,
    { title: words.identity, description: options.length === 1 && options[0]!.label },
    options.length > 1 &&
      h(
        'div',
        { class: 'form' },
        h(SelectField, { label: words.address, value: chosenId!, options, onChange: choose }),
      ),
    // The others stay in the page, so that a look at another address loses nothing that was typed.
    identities.map((identity) =>
      h(
        'div',
        { key: identity.id, hidden: identity.id !== chosenId },
        h(IdentityForm, { identity, save: (patch) => save(identity.id, patch) }),
      ),
    ),
  );
}

interface FormProps {
  readonly identity: Identity;
  readonly save: (patch: Partial<Identity>) => Promise<void>;
}

function IdentityForm({ identity, save }: FormProps): VNode<any> {
  const { htmlSignature, textSignature } = identity;
  const [name, setName] = useState(identity.name);
  const [edited, setEdited] = useState<readonly Run[] | null>(null);
  const runs = htmlSignature === '' ? [{ text: textSignature }] : runsOfHtml(htmlSignature);
  const onSubmit = async (): Promise<void> => {
    const signature = edited && { textSignature: textOfRuns(edited), htmlSignature: htmlOfRuns(edited) };
    await save({ name: name.trim(), ...signature });
    toast(words.saved);
  };
  // A mail client or an intruder can set these, and they divert mail.
  const diversion = (field: 'replyTo' | 'bcc'): ComponentChildren =>
    Boolean(identity[field]?.length) &&
    h(
      Notice,
      { tone: 'warning' },
      words[field](identity[field]!.map(({ email }) => email).join(', ')),
      h(Button, { isSmall: true, onClick: () => save({ [field]: null }) }, words.remove),
    );
  return h(
    Form,
    { onSubmit, submitLabel: words.save },
    diversion('replyTo'),
    diversion('bcc'),
    h(TextField, {
      label: words.name,
      hint: words.nameHint,
      value: name,
      onChange: setName,
      input: { maxlength: 256, autocomplete: 'name', dir: 'auto' },
    }),
    h(SignatureEditor, { initial: runs, onChange: setEdited }),
    htmlSignature !== htmlOfRuns(runs) && h('small', { class: 'muted' }, words.foreignSignature),
  );
}

function nodeOf({ text, isBold, isItalic, href }: Run): Node {
  let node = document.createDocumentFragment() as ParentNode;
  node.append(...text.split(/\r?\n/).flatMap((line, at) => (at === 0 ? [line] : [document.createElement('br'), line])));
  for (const tag of [isBold && 'b', isItalic && 'i', href && 'a']) {
    if (!tag) continue;
    const outer = Object.assign(document.createElement(tag), tag === 'a' && { href, title: href });
    outer.append(node);
    node = outer;
  }
  return node;
}

function paste(clipboard: DataTransfer): void {
  const html = clipboard.getData('text/html');
  const runs = runsOfHtml(html);
  if (html === '' ? clipboard.files.length > 0 : /<img/i.test(html)) toast(words.noPictures, { tone: 'bad' });

  // Only the common entities are decoded.
  if (htmlOfRuns(runs) === '' || runs.some(({ text }) => /&\w+;/.test(text)))
    return void document.execCommand('insertText', false, clipboard.getData('text/plain'));

  const fragment = document.createDocumentFragment();
  for (const run of runs) fragment.append(nodeOf(run));
  const range = getSelection()!.getRangeAt(0);
  range.deleteContents();
  range.insertNode(fragment);
  getSelection()!.collapse(range.endContainer, range.endOffset);
}

function LinkDialog({ close }: { readonly close: (href: string | null) => void }): VNode<any> {
  const [text, setText] = useState('');
  const href = useRef<string | null>(null);
  const onSubmit = (): void => {
    const typed = text.trim();
    href.current = linkOf(typed) ?? linkOf(/^[^/:]+@/.test(typed) ? `mailto:${typed}` : `https://${typed}`);
    if (href.current === null) throw new Error(words.badLink);
  };
  return h(
    FormDialog,
    { title: words.linkTitle, submitLabel: words.linkTitle, onSubmit, onClose: () => close(href.current) },
    h(TextField, {
      label: words.linkField,
      value: text,
      onChange: setText,
      input: { required: true, inputmode: 'url' },
    }),
  );
}

interface EditorProps {
  readonly initial: readonly Run[];
  readonly onChange: (runs: readonly Run[]) => void;
}

/** `execCommand` is deprecated, but nothing else keeps the browser's undo. */
function SignatureEditor({ initial, onChange }: EditorProps): VNode<any> {
  const editor = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => editor.current!.append(...initial.map(nodeOf)), []);
  const format = async (command: 'bold' | 'italic' | 'link'): Promise<void> => {
    editor.current!.focus();
    if (command !== 'link') return void document.execCommand(command);
    const range = getSelection()!.getRangeAt(0).cloneRange();
    const href = await showDialog<string | null>((close) => h(LinkDialog, { close }));
    editor.current!.focus();
    getSelection()!.setBaseAndExtent(range.startContainer, range.startOffset, range.endContainer, range.endOffset);
    if (href !== null) document.execCommand('createLink', false, href);
  };
  const button = (name: 'bold' | 'italic' | 'link'): VNode<any> =>
    h(Button, { kind: 'quiet', isSmall: true, label: words[name], onClick: () => format(name) }, h(MailIcon, { name }));
  const onPaste = (event: ClipboardEvent): void => {
    event.preventDefault();
    paste(event.clipboardData!);
    onChange(runsOfHtml(editor.current!.innerHTML));
  };
  return h(
    'div',
    { class: 'field signature' },
    h(
      'div',
      { class: 'row spread' },
      h('span', null, words.signature),
      h('div', { role: 'group', 'aria-label': words.formatting }, button('bold'), button('italic'), button('link')),
    ),
    h('div', {
      ref: editor,
      contentEditable: true,
      dir: 'auto',
      role: 'textbox',
      'aria-multiline': true,
      'aria-label': words.signature,
      onInput: () => onChange(runsOfHtml(editor.current!.innerHTML)),
      onPaste,
      onDrop: (event: Event) => event.preventDefault(),
    }),
  );
}
