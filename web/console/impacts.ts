/** The notices above every page: the warnings of the last change, and the changes that destroy or refuse much mail. */
import { Fragment, h, type VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button } from '../common/button.ts';
import { formatTime } from '../common/format.ts';
import { Notice } from '../common/states.ts';
import { useLoad } from '../common/use-load.ts';
import { withClickPaths } from './click-paths.ts';
import { type Answer, call, useMay, watchGuarded } from './pages/endpoints.ts';
import { useWhoami } from './whoami.ts';

const shownMax = 3;
/** The deadline as the server writes it, which does not know the reader's time zone. */
const utcTime = /[\d-]{10} \d\d:\d\d UTC/;
const none: Answer<'impact-list'> = { impacts: [] };

export function Impacts(): VNode<any> {
  const may = useMay();
  const { guardedEndpoints = [] } = useWhoami();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const [showsAll, setShowsAll] = useState(false);
  const load = useLoad(async () => (may('impact-list') ? await call('impact-list', {}) : none), [], {
    everyMs: 60_000,
  });

  useEffect(
    () =>
      watchGuarded(guardedEndpoints, (latest) => {
        setWarnings(latest);
        if (latest.length > 0) window.scrollTo(0, 0);
        load.reload();
      }),
    [guardedEndpoints.join()],
  );

  const { impacts } = load.value ?? none;
  const dismiss = async (number: number): Promise<void> => {
    await call('impact-dismiss', { numbers: [number] });
    setWarnings([]);
    load.reload();
  };
  const unlisted = warnings.filter((warning) => !impacts.some(({ text }) => warning.startsWith(text)));
  const shown = showsAll ? impacts : impacts.slice(0, shownMax);
  return h(
    Fragment,
    null,
    unlisted.length > 0 &&
      h(
        'div',
        { class: 'notice warning', role: 'status' },
        unlisted.map((warning) => h('p', null, warning)),
        h(Button, { isSmall: true, onClick: () => setWarnings([]) }, 'Understood'),
      ),
    shown.map(({ number, text, wayBack, untilMs }) =>
      h(
        Notice,
        { key: number, tone: 'warning' },
        h('strong', null, text),
        h('p', null, withClickPaths(wayBack).replace(utcTime, formatTime(untilMs))),
        may('impact-dismiss') && h(Button, { isSmall: true, onClick: () => dismiss(number) }, 'This is intended'),
      ),
    ),
    shown.length < impacts.length &&
      h(
        Notice,
        { tone: 'warning' },
        `Earlier changes that put mail at risk: ${impacts.length - shown.length}.`,
        h(Button, { isSmall: true, onClick: () => setShowsAll(true) }, 'Show them'),
      ),
  );
}
