/** NAMESPACE (RFC 9051 §6.3.10): the personal namespace, and one for all mailboxes that are shared with the user. */
import { command } from '../dialogue.ts';
import { sharedRoot } from '../sharing/namespace.ts';

export const namespace = command({
  needs: 'login',
  run: (dialogue) => dialogue.untagged(`NAMESPACE (("" "/")) NIL (("${sharedRoot}/" "/"))`),
});
