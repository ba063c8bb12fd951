/** The row of greylisting in the inspector table. */
import type { InspectorRow } from '../inspector-row.ts';

export const greylistRow: InspectorRow = {
  isOn: (setting) => setting('greylist.enabled') === 'true',
  load: async (context) => (await import('./greylisting.ts')).greylistInspector(context),
};
