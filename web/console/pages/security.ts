/** The operator's own second factors and sessions. */
import { h, type VNode } from 'preact';
import { Page } from '../../common/layout.ts';
import { Notice } from '../../common/states.ts';
import { SecondFactors, Sessions } from '../../sign-in/security.ts';
import { useSession } from '../../sign-in/session.ts';

export function SecurityPage(): VNode<any> {
  const { name, isBuiltIn } = useSession().state;
  const builtInText =
    'You signed in with a one-time link as the built-in operator, which has no password and no second factor. ' +
    'For everyday use, add an operator for yourself on the Operators page.';
  return h(
    Page,
    { title: 'Your sign-in', description: `Signed in as ${name}.` },
    isBuiltIn ? h(Notice, null, builtInText) : h(SecondFactors, null),
    h(Sessions, null),
  );
}
