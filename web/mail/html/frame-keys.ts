/**
 * Lets the page's shortcuts work after a click into the frame of a message.
 *
 * Most browsers let the page listen in the frame. WebKit calls no listener in a frame without scripts, so there the page takes the
 * focus back. It leaves the focus in the frame while text is selected, for copying, and while the user tabs through the links.
 */

const pollMs = 40;

const silentFrames = new WeakSet<Element>();
let isTabbing = false;
let poll: ReturnType<typeof setTimeout> | undefined;

export function callsListeners(target: EventTarget): boolean {
  let isCalled = false;
  target.addEventListener('probe', () => (isCalled = true), { once: true });
  target.dispatchEvent(new Event('probe'));
  return isCalled;
}

function takeFocusBack(): void {
  const frame = document.activeElement as HTMLIFrameElement;
  if (!silentFrames.has(frame)) return;

  const isPressed = frame.contentDocument?.querySelector(':active') !== null;
  if (isPressed) isTabbing = false;
  if (isPressed || isTabbing || frame.contentWindow?.getSelection()?.type === 'Range') return watchFocus();

  // From here the arrow keys scroll the conversation, and Tab leads to the links.
  const host = frame.parentElement!;
  host.tabIndex = -1;
  host.style.outline = 'none';
  host.focus({ preventScroll: true });
}

function watchFocus(): void {
  clearTimeout(poll);
  poll = setTimeout(takeFocusBack, pollMs);
}

function noteTab({ type, key }: KeyboardEvent): void {
  isTabbing = type === 'keydown' && key === 'Tab';
}

function forward(frame: HTMLIFrameElement, event: KeyboardEvent): void {
  if (event.key === 'Enter' && (event.target as Element).closest('a, area, summary') !== null) return;

  // The constructor reads AltGr from a field that events do not have.
  const copy = new KeyboardEvent(
    'keydown',
    Object.assign(event, { modifierAltGraph: event.getModifierState('AltGraph') }),
  );
  if (!frame.dispatchEvent(copy)) event.preventDefault();
}

export function forwardKeys(frame: HTMLIFrameElement, content: Document): void {
  if (callsListeners(content)) return content.addEventListener('keydown', (event) => forward(frame, event));

  silentFrames.add(frame);
  addEventListener('blur', watchFocus);
  addEventListener('keydown', noteTab, true);
  addEventListener('keyup', noteTab, true);
}
