/** Finds the signals that depend only on the message. */
import type { Content } from './content.ts';
import type { Hit } from './table.ts';

export function contentHits(content: Content): Hit[] {
  return content.recipients.length === 0 && content.fieldNames.has('to') ? [{ id: 'undisclosedRecipients' }] : [];
}
