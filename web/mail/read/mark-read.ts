/** Marks a message as read once its text has been on the screen: loaded, unlocked, in a visible tab, in view, and with nothing over it. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import { nextFrame, soon } from '../../common/activity.ts';
import type { Email } from '../../common/jmap-objects.ts';
import { act } from '../data/actions.ts';
import { cachedMessage } from '../data/messages.ts';
import { store } from '../data/store.ts';
import { isUnread } from './arrivals.ts';
import { noteOnScreen } from './reading-pane.ts';

/** About the space below a header, and one line of text. */
const linePx = 32;
/** No event tells that a window, a menu or a toast has stopped covering a message. */
const recheckMs = 500;
const unfinished = '.loading, .mail-frame:not(:has(iframe[title], + .notice))';

/** Hit testing knows about scrolling, hidden views, composers and dialogs alike. */
function isInSight(card: HTMLElement): boolean {
  const head = card.querySelector('.read-head');
  if (head === null) return false;

  const { left, width, bottom } = card.getBoundingClientRect();
  const isUncovered = (y: number): boolean =>
    [0.1, 0.5, 0.9].every((part) => card.contains(document.elementFromPoint(left + part * width, y)));
  const top = Math.min(head.getBoundingClientRect().bottom + linePx, bottom - 1);
  for (let y = Math.max(top, 0); y < Math.min(bottom, innerHeight); y += linePx) if (isUncovered(y)) return true;
  return false;
}

function emailsInSight(root: HTMLElement, emails: readonly Email[]): Email[] {
  const found: Email[] = [];
  for (const card of root.querySelectorAll<HTMLElement>('[data-email]')) {
    // A message that is still loading will push the later ones down.
    if (card.querySelector(unfinished) !== null) break;
    if (card.querySelector('.pgp-label.is-locked') !== null) continue;

    const email = emails.find(({ id }) => id === card.dataset.email);
    if (email && cachedMessage(email.accountId, email.id) && isInSight(card)) found.push(email);
  }
  return found;
}

const maySetSeen = ({ mailboxIds }: Email): boolean =>
  Object.keys(mailboxIds).some((id) => store.folder(id)?.myRights.maySetSeen);

export function useMarkAsRead(root: { readonly current: HTMLElement | null }, emails: readonly Email[]): void {
  // A message is marked at most once, so that "mark unread" lasts.
  const handled = useRef(new Set<string>()).current;
  for (const email of emails) if (!isUnread(email)) handled.add(email.id);

  const check = useRef((): void => {});
  check.current = () => {
    const unseen = emails.filter(({ id }) => !handled.has(id));
    if (unseen.length === 0 || document.hidden || root.current === null) return;

    const seen = emailsInSight(root.current, unseen);
    for (const { id } of seen) handled.add(id);
    noteOnScreen(seen);
    const marked = seen.filter(maySetSeen);
    if (marked.length > 0) void act({ emails: marked, folderId: null }, { kind: 'read', on: true, isQuiet: true });
  };

  const cancel = useRef<(() => void) | null>(null);
  // A mark renders the list again, which would delay the frame that shows the text.
  const checkAfterPaint = (): void => void (cancel.current = soon('mark as read', 0, () => check.current()));
  const schedule = (): void => {
    cancel.current?.();
    // A hidden tab draws no frame.
    if (!document.hidden) cancel.current = nextFrame('mark as read', checkAfterPaint);
  };
  useLayoutEffect(schedule);
  useLayoutEffect(() => {
    const mounted = new AbortController();
    for (const name of ['scroll', 'visibilitychange'])
      addEventListener(name, schedule, { capture: true, signal: mounted.signal });
    const observer = new ResizeObserver(schedule);
    observer.observe(root.current!);
    const timer = setInterval(() => check.current(), recheckMs);
    return () => {
      mounted.abort();
      observer.disconnect();
      clearInterval(timer);
      cancel.current?.();
    };
  }, []);
}
