/** The rows of the external content filters in the table of inspectors. */
import type { InspectorRow } from '../inspector-row.ts';

export const scannerRows: readonly InspectorRow[] = [
  {
    isOn: (setting) => setting('clamav.address') !== '',
    load: async (context) => (await import('../clamav/clamav-inspector.ts')).clamavInspector(context),
  },
  {
    isOn: (setting) => setting('rspamd.url') !== '',
    load: async (context) => (await import('../rspamd/rspamd-inspector.ts')).rspamdInspector(context),
  },
  {
    isOn: (setting) => setting('milter.addresses') !== '',
    load: async (context) => (await import('../milter/milter-inspector.ts')).milterInspector(context),
  },
];
