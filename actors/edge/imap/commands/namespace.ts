/** NAMESPACE (RFC 9051 §6.3.10): there is only the personal namespace. */
import { command } from '../dialogue.ts';

export const namespace = command({
  needs: 'login',
  run: (dialogue) => dialogue.untagged('NAMESPACE (("" "/")) NIL NIL'),
});
