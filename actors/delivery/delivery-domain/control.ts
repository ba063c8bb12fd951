/**
 * Operator commands on queue items. They run one page per turn, so a large queue does not block other actors.
 *
 * `preview` counts what the command would change and changes nothing. A drop can be undone until its deadline. An item that is
 * being attempted may already be delivered, so only its next route can change, or it is held once the attempt has ended.
 */
import { Continue } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { parseRouteTarget } from '../../mail/host-port.ts';
import type { DeliveryDomainAnswers, DeliveryDomainCommand, ItemFilter } from './protocol.ts';
import type { Item, Queue } from './queue.ts';
import { itemKey, type ItemRow, type StateRow } from './rows.ts';
import { recordRecipients } from './trace.ts';
import { endDrops } from './work.ts';
import { accountsOf } from './accounts.ts';

type Control = DeliveryDomainCommand & { readonly kind: 'control' };
type Changes = (queue: Queue, item: Item, command: Control) => Partial<StateRow> | null;

const itemsPerTurn = 100;
/** An address can have 900 bytes, so the trace events of a full page could exceed the size of a turn. */
const namedPerTurnMax = 2_000;
/** After this time, a drop is reported, and the message can be submitted again. */
const dropHoldMs = 3_600_000;
/** How long a drop can be undone. */
export const dropKeptMs = 24 * dropHoldMs;

/** Returns new deadlines for a dropped item. Equal ones mean that the drop has been reported. */
function dropTimes({ state }: Item, reportMs: number, keptUntilMs: number): Partial<StateRow> {
  return { keptUntilMs, droppedUntilMs: state.droppedUntilMs === state.keptUntilMs ? keptUntilMs : reportMs };
}

export const droppedNow = ({ turn }: Queue, item: Item): Partial<StateRow> =>
  dropTimes(item, turn.latestMs + dropHoldMs, turn.latestMs + dropKeptMs);

/** Waits for its time. */
const rests = ({ state }: Item): boolean => state.state === 'queued' || state.state === 'inDoubt';
const isDropped = ({ state }: Item): boolean => state.droppedUntilMs !== null;
// The last attempt stays: should its result come after all, it still counts.
const dueNow = (queue: Queue) => ({ state: 'queued', dueMs: queue.turn.nowMs }) as const;

const released = { isReleased: true } as const;

const actions: Readonly<Record<Control['action'], Changes>> = {
  retry: (queue, item) => (rests(item) ? dueNow(queue) : null),
  hold(_, item, { filter }) {
    if (rests(item)) return { state: 'held', dueMs: null };
    const { state, isStopping = false } = item.state;
    return filter.accountId !== undefined && state === 'attempting' && !isStopping ? { isStopping: true } : null;
  },
  release(queue, item) {
    if (item.state.isStopping === true) return { ...released, isStopping: false };
    return item.state.state === 'held' && !isDropped(item) ? { ...released, ...dueNow(queue) } : null;
  },
  drop: (queue, item) =>
    rests(item) || (item.state.state === 'held' && !isDropped(item))
      ? { state: 'held', dueMs: null, ...droppedNow(queue, item) }
      : null,
  undrop: (queue, item, { staysHeld = false }) =>
    isDropped(item) ? { ...(staysHeld ? {} : { ...released, ...dueNow(queue) }), droppedUntilMs: null } : null,
  // `endDrops` erases it.
  purge: ({ turn }, item) => (isDropped(item) ? dropTimes(item, turn.earliestMs - 1, turn.earliestMs) : null),
  reroute: (_, item, { route = null }) => (item.state.route === route ? null : { route }),
};

/** An operator's hold, release or drop takes an item over from a suspension. */
const changesOf: Changes = (queue, item, command) => {
  const { action, isPause } = command;
  const { isPaused = false, isStopping } = item.state;
  if (isPause && action === 'release')
    return isPaused ? { isPaused: false, ...(isStopping === true ? { isStopping: false } : dueNow(queue)) } : null;
  const changes = actions[action](queue, item, command);
  if (isPause) return changes && { ...changes, isPaused: true };
  return isPaused && ['hold', 'release', 'drop'].includes(action) ? { ...changes, isPaused: false } : changes;
};

/** @throws {OperationError} `badRoute` */
export function control(queue: Queue, command: Control): DeliveryDomainAnswers['control'] | Continue<Control> {
  const { turn, head } = queue;
  const { filter, preview, action, progress } = command;
  if (action === 'reroute' && typeof command.route === 'string' && parseRouteTarget(command.route) === null) {
    throw refused(
      'badRoute',
      'A route must be HOST:PORT, such as mx2.example.org:25, lmtp://HOST:PORT, or none for normal routing.',
    );
  }
  const after = progress?.after ?? null;
  const ids = filter.itemIds ?? nextIds(queue, after);
  let count = progress?.count ?? 0;
  let traced = 0;
  for (const id of ids) {
    const item = queue.item(id);
    if (item === null || !matches(item, filter, turn.nowMs)) continue;
    const changes = changesOf(queue, item, command);
    if (changes === null) continue;
    count++;
    if (preview) continue;
    queue.change(item, changes);
    if (action === 'purge') continue;
    const left = queue.left(item).map(([, recipient]) => recipient);
    const by = `${turn.principal.kind}:${turn.principal.id}`;
    traced += left.length;
    recordRecipients(queue, {
      kind: words[action],
      itemId: id,
      message: item.row.message,
      recipients: left,
      detail: { by },
      isBrief: traced > namedPerTurnMax,
    });
  }
  if (!preview && !command.isPause && action !== 'hold' && action !== 'drop' && action !== 'purge') {
    head.unreached = 0;
    head.unreachedUntilMs = 0;
  }
  if (!preview && action === 'purge') endDrops(queue);
  const last = ids.at(-1);
  if (filter.itemIds !== undefined || ids.length < itemsPerTurn || last === undefined) return { count };
  return new Continue({ ...command, progress: { after: last, count } });
}

const words: Readonly<Record<Exclude<Control['action'], 'purge'>, string>> = {
  retry: 'retried',
  hold: 'held',
  release: 'released',
  drop: 'dropped',
  undrop: 'undropped',
  reroute: 'rerouted',
};

function nextIds({ turn }: Queue, after: string | null): string[] {
  const from = after === null ? {} : { from: itemKey(after) };
  return turn.range<ItemRow>({ prefix: ['i'], ...from, limit: itemsPerTurn }).map(({ key }) => String(key[1]));
}

function matches({ row, state }: Item, filter: ItemFilter, nowMs: number): boolean {
  if (filter.mailId !== undefined && row.message.mailId !== filter.mailId) return false;
  if (filter.sender !== undefined && row.message.envelope.reversePath !== filter.sender) return false;
  if (filter.accountId !== undefined && accountsOf(row).accountIds?.includes(filter.accountId) !== true) return false;
  if (filter.state !== undefined && state.state !== filter.state) return false;
  return filter.olderThanMs === undefined || nowMs - row.enqueuedMs >= filter.olderThanMs;
}
