/** The dialog that tests the LDAP settings step by step, and shows how one person is mapped. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Dialog, showDialog } from '../../../common/dialog.ts';
import { Form, TextField } from '../../../common/form.ts';
import { capitalized, formatBytes } from '../../../common/format.ts';
import { withHelpLinks } from '../../../common/help.ts';
import { Badge, Facts } from '../../../common/layout.ts';
import { loaded } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call } from '../endpoints.ts';
import { orNull, twoLines } from '../parts.ts';

type Test = Answer<'directory-test'>;

const results = {
  ok: { tone: 'good', text: 'OK' },
  warning: { tone: 'warning', text: 'Warning' },
  failed: { tone: 'bad', text: 'Failed' },
} as const;

function resultView({ steps, person }: Test): ComponentChildren {
  const hasSeveral = new Set(steps.map(({ url }) => url)).size > 1;
  const columns: readonly Column<Test['steps'][number]>[] = [
    { title: 'Step', cell: ({ step, url }) => twoLines(capitalized(step), hasSeveral && url) },
    { title: 'Result', cell: ({ result }) => h(Badge, { tone: results[result].tone }, results[result].text) },
    { title: 'Finding and fix', cell: ({ text, fix }) => twoLines(text, fix && withHelpLinks(capitalized(fix))) },
  ];
  return [
    table({ label: 'Steps', columns, rows: steps, keyOf: (step) => String(steps.indexOf(step)), empty: null }),
    person &&
      h(Facts, {
        facts: [
          ['Entry', person.dn],
          ['Id', person.id],
          ['Address', person.address],
          ['Name', person.displayName],
          ['Aliases', person.aliases && (person.aliases.join(', ') || 'None')],
          ['Quota', person.quotaBytes === 0 ? 'No limit' : person.quotaBytes && formatBytes(person.quotaBytes)],
          ['Status', person.isEnabled ? 'Enabled' : 'Disabled'],
        ],
      }),
  ];
}

function TestDialog({ onClose }: { readonly onClose: () => void }): VNode<any> {
  const [person, setPerson] = useState('');
  const load = useLoad(() => call('directory-test', { person: orNull(person) }), []);
  const hint = 'An address, user name, DN or id. Empty shows the first person listed.';
  return h(
    Dialog,
    { title: 'Test of the directory', isWide: true, onClose },
    h(
      Form,
      { submitLabel: 'Test again', onSubmit: load.reload },
      h(TextField, { label: 'Person', hint, value: person, onChange: setPerson }),
    ),
    loaded({ ...load, value: load.isLoading || load.error ? undefined : load.value }, resultView),
  );
}

export const testDirectory = (): Promise<void> => showDialog((close) => h(TestDialog, { onClose: () => close() }));
