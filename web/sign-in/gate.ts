/** Starts an app behind the sign-in pages, and returns to them when the session ends. */
import { type ComponentType, Fragment, h, render, type VNode } from 'preact';
import type { Realm, SessionState, SignedIn } from '../../actors/admin/sign-in/shapes.ts';
import { ApiError, setCredentials } from '../common/api.ts';
import { Dialog, showDialog } from '../common/dialog.ts';
import { escapeAllText } from '../common/safe-text.ts';
import { ErrorNotice } from '../common/states.ts';
import { Toasts, toastError } from '../common/toast.ts';
import { asError } from '../common/use-load.ts';
import { authGet, authPost } from './auth-client.ts';
import { type Session, SessionContext } from './session.ts';
import { Panel, SignInPage } from './sign-in-page.ts';
import { FirstStep, SecondStep } from './steps.ts';

export function startApp(realm: Realm, app: ComponentType<Session>): void {
  escapeAllText();
  const gate = new Gate(realm, app);
  // A link that is pasted into an open tab changes only the fragment.
  addEventListener('hashchange', () => location.hash.startsWith('#link=') && void gate.open());
  void gate.open();
}

class Gate {
  readonly #realm: Realm;
  readonly #app: ComponentType<Session>;
  #state: SessionState | null = null;
  /** Why the user sees the sign-in page. */
  #problem: Error | null = null;
  #confirming: Promise<boolean> | null = null;

  constructor(realm: Realm, app: ComponentType<Session>) {
    this.#realm = realm;
    this.#app = app;
  }

  async open(): Promise<void> {
    const fragment = new URLSearchParams(location.hash.slice(1));
    const [token, errorCode] = [fragment.get('link'), fragment.get('error')];
    if (token !== null || errorCode !== null) history.replaceState(null, '', location.pathname + location.search);
    let problem = errorCode === null ? null : providerProblem(errorCode);
    if (token !== null) {
      try {
        return this.#show(await authPost(this.#realm, 'link', { token }));
      } catch (error) {
        problem = asError(error);
      }
    }
    try {
      this.#show(await authGet(this.#realm, 'session'), problem);
      if (problem !== null && this.#state?.stage === 'complete') toastError(problem);
    } catch (error) {
      this.#show(null, asError(error));
    }
  }

  #adopt(state: SessionState | null): void {
    this.#state = state;
    const headers = state === null || state.stage === 'signedOut' ? {} : { 'x-csrf-token': state.csrfToken };
    setCredentials({ headers, recover: (error) => this.#recover(error) });
  }

  #show(state: SessionState | null, problem: Error | null = null): void {
    this.#adopt(state);
    this.#problem = problem;
    // A dialog that is not part of the app would otherwise stay in front of the sign-in page.
    if (state?.stage === 'signedOut') for (const dialog of document.querySelectorAll('dialog')) dialog.close();
    render(h(Fragment, null, this.#view(), h(Toasts, null)), document.getElementById('app') as HTMLElement);
  }

  #view(): VNode<any> {
    const [realm, state, problem] = [this.#realm, this.#state, this.#problem];
    if (state === null) {
      const retry = (): void => void this.open();
      return h(Panel, { title: 'Sign-in is unavailable' }, h(ErrorNotice, { error: problem, retry }));
    }
    const update = (next: SessionState): void => this.#show(next);
    const signOut = async (): Promise<void> => update(await authPost(realm, 'sign-out', {}));
    if (state.stage !== 'complete') return h(SignInPage, { realm, state, problem, update, signOut });
    const session: Session = { realm, state, update, signOut };
    return h(SessionContext.Provider, { value: session }, h(this.#app, { ...session, key: state.name }));
  }

  async #recover({ code }: ApiError): Promise<boolean> {
    const before = this.#state;
    if (before === null || before.stage === 'signedOut') return false;
    if (code === 'recentSignInRequired' && before.stage === 'complete') {
      if (before.isBuiltIn) {
        const fix = 'run "ringpost sign-in-link" on a node, open the link in another tab, and try again here.';
        throw new ApiError({ code, text: 'This change needs a recent sign-in.', fix }, 403);
      }
      return (this.#confirming ??= this.#confirm(before).finally(() => (this.#confirming = null)));
    }
    if (this.#confirming !== null || (code !== 'notSignedIn' && code !== 'badCsrfToken')) return false;
    // Another tab may have replaced the session.
    const now = await authGet(this.#realm, 'session');
    this.#show(now, now.stage === 'signedOut' ? new Error('Your session has ended. Sign in again.') : null);
    return now.stage === 'complete' && now.name === before.name && now.csrfToken !== before.csrfToken;
  }

  /** Signs the user in again in a dialog, so that the page keeps what was typed. */
  async #confirm({ name }: SignedIn): Promise<boolean> {
    const realm = this.#realm;
    const step = (view: (update: (state: SignedIn) => void) => VNode<any>): Promise<SignedIn | null> =>
      showDialog<SignedIn | null>((close) =>
        h(
          Dialog,
          { title: 'Confirm that it is you', onClose: () => close(null) },
          h('p', { class: 'muted' }, 'This change needs a recent sign-in.'),
          view(close),
        ),
      );
    const oidcLabel = (this.#state as SignedIn).methods.includes('oidc') ? 'your identity provider' : null;
    const first = await step((update) => h(FirstStep, { realm, name, oidcLabel, update }));
    if (first === null) return false;
    this.#adopt(first);
    const isPartial = first.stage === 'secondFactor';
    const last = isPartial ? await step((update) => h(SecondStep, { realm, state: first, update })) : first;
    this.#show(last ?? first);
    return last?.stage === 'complete' && last.name === name;
  }
}

const providerProblems = new Map([
  ['oidcOff', 'Single sign-on is not set up for this page.'],
  ['oidcUnavailable', 'The identity provider cannot be reached.'],
  ['oidcNoRole', 'Your groups have no role here, or your operator is disabled.'],
  ['oidcNoAccount', 'No mail account belongs to your user at the identity provider.'],
]);

/** Anyone can put a code into a URL, so it is never shown. */
function providerProblem(code: string): Error {
  const text = providerProblems.get(code) ?? 'The sign-in through the identity provider failed.';
  return new ApiError(
    { code, text, fix: 'try again, or ask an administrator. The log of the node has the reason.' },
    0,
  );
}
