/** Entry point of the admin console. */
import { h, type VNode } from 'preact';
import { admin } from '../common/api.ts';
import { Shell } from '../common/shell.ts';
import { loaded, Notice } from '../common/states.ts';
import { useLoad } from '../common/use-load.ts';
import { startApp } from '../sign-in/gate.ts';
import type { Session } from '../sign-in/session.ts';
import { Impacts } from './impacts.ts';
import { pagesFor } from './page-table.ts';
import { type Whoami, WhoamiContext } from './whoami.ts';

/** A change of role appears in the navigation within this time. */
const whoamiEveryMs = 30_000;

function Console({ signOut }: Session): VNode<any> {
  const load = useLoad(() => admin<Whoami>('whoami'), [], { everyMs: whoamiEveryMs });
  const whoami = load.value;
  if (whoami === undefined)
    return h(
      'main',
      { class: 'sign-in' },
      loaded(load, () => null),
    );
  const pages = pagesFor(whoami.endpoints);
  const user = { name: whoami.name, detail: whoami.roles.join(', ') };
  const rehearsal =
    whoami.isRehearsal &&
    h(
      Notice,
      { tone: 'warning' },
      h('strong', null, 'Test cluster. '),
      'It changes nothing outside itself, and sends mail only to rehearsal.recipients.',
    );
  const banner = [rehearsal, h(Impacts, null)];
  return h(WhoamiContext.Provider, { value: whoami }, h(Shell, { base: '/console', pages, user, signOut, banner }));
}

startApp('operator', Console);
