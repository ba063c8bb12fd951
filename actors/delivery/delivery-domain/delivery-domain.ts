/**
 * The delivery-domain actor: the queue, retry schedule, rate limits and attempt records for one remote domain.
 *
 * `protocol.ts` states the contract. Due, late and dropped items are found through index rows, never by a scan. `courier/`
 * talks to the servers and formats DSNs. Each request carries the policy (`policy.ts`).
 */
import { isDeepStrictEqual } from 'node:util';
import type { ActorKind, View } from '../../../runtime/actor/actor.ts';
import { Continue } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { control } from './control.ts';
import { keepAlive } from './dialogues.ts';
import { enqueue } from './enqueue.ts';
import { recordDot } from './fence.ts';
import { forget, forgetPrints, forgetTimer, isIdle, planRemoval, removalTimer, removeIfUnused } from './memory.ts';
import { renew, settle } from './progress.ts';
import type {
  DeliveryDomainAnswers,
  DeliveryDomainCommand,
  DeliveryDomainProtocol,
  DeliveryDomainQuery,
  Work,
} from './protocol.ts';
import { confirm, inDoubt, item, items, shaping, summary, waiting } from './queries.ts';
import { type InHand, Queue } from './queue.ts';
import { reported, reportOfMailbox } from './reports.ts';
import { callBorrowers, lend } from './site.ts';
import { unthrottle } from './slowdown.ts';
import { hasWorkNow, wakeTimer } from './wake.ts';
import { begin, endDrops, finish, keepHouse } from './work.ts';
import { repairTimes } from './repair-times.ts';
import { backlogTimer, reportBacklog } from '../account-backlog.ts';
import { countWaiting } from './accounts.ts';

/** The head is written by every command, so it stays small. */
const pausesMax = 16;

const commands: CommandTable<Queue, Exclude<DeliveryDomainCommand, { kind: 'recordDot' }>, DeliveryDomainAnswers> = {
  enqueue: (queue, { message, recipients }) => enqueue(queue, { message, recipients }, true),
  begin,
  finish,
  keepAlive,
  renew,
  settle,
  lend,
  reported(queue, { reportIds }) {
    reported(queue, reportIds);
    return {};
  },
  pause: (queue) => setPaused(queue, true),
  resume: (queue) => setPaused(queue, false),
  unthrottle,
  control,
};

const queries: CommandTable<View, DeliveryDomainQuery, DeliveryDomainAnswers> = {
  confirm,
  items,
  item,
  inDoubt,
  summary,
  shaping,
  waiting,
};

export const deliveryDomain: ActorKind<DeliveryDomainProtocol, InHand> = {
  kind: 'delivery-domain',
  rowVersion: 1,
  // Every step of a delivery leads to the removal of the message from its queue.
  runsOnFullDisk: (command) => command !== 'enqueue',
  // An attempt that cannot report its result is in doubt, and its message may be sent twice.
  control: {
    whilePaused(command: DeliveryDomainCommand) {
      if (command.kind === 'finish' || (command.kind === 'lend' && command.place !== null))
        return { ...command, mailsMax: 0 };
      return ['recordDot', 'keepAlive', 'renew', 'settle', 'reported'].includes(command.kind) ? command : null;
    },
  },
  activate: () => new Map(),

  command(turn, command, inHand) {
    if (command.kind === 'recordDot') return recordDot(turn, command);
    const queue = new Queue(turn, inHand);
    const before = { ...queue.head };
    const answer = runCommand(commands, queue, command);
    // A courier that finds nothing leaves no trace.
    if (isEmptyHanded(command, answer) && isDeepStrictEqual(queue.head, before)) return answer;
    callBorrowers(queue);
    queue.save();
    if (leavesWork(command, answer) && hasWorkNow(queue)) turn.announce();
    return answer;
  },

  query: (view, query) => runCommand(queries, view, query),

  notice(turn, notice, inHand) {
    const queue = new Queue(turn, inHand);
    if (notice.kind === 'report') reportOfMailbox(queue, notice);
    if (notice.kind === 'enqueue') enqueue(queue, notice, false);
    if (notice.kind === 'forget') forgetPrints(queue, notice.fingerprints, notice.sinceMs);
    if (notice.kind !== 'look') queue.save();
    if (hasWorkNow(queue)) turn.announce();
  },

  timer(turn, name, inHand) {
    if (name === backlogTimer) return reportBacklog(turn, 'queued');
    const queue = new Queue(turn, inHand);
    if (name === removalTimer) return removeIfUnused(queue);
    if (name === forgetTimer) {
      forget(queue);
      if (!queue.head.forgets && isIdle(queue.head)) return planRemoval(queue);
    }
    if (name === wakeTimer) {
      wake(queue);
      countWaiting(queue);
    }
    queue.save();
  },

  repairTimes(turn, cursor, inHand) {
    const queue = new Queue(turn, inHand);
    const before = { ...queue.head };
    const next = repairTimes(queue, cursor);
    if (cursor !== null || !isDeepStrictEqual(queue.head, before)) queue.save();
    if (hasWorkNow(queue)) turn.announce();
    return next;
  },
};

function wake(queue: Queue): void {
  const { head, turn } = queue;
  head.wakeMs = null;
  if (head.policy !== null) keepHouse(queue, null, head.policy);
  // Last, since what is due of them may take many turns, and what else time has brought would wait for their end.
  endDrops(queue);
  callBorrowers(queue);
  if (!hasWorkNow(queue)) return;
  turn.announce();
  head.announced++;
}

function isEmptyHanded(command: DeliveryDomainCommand, answer: unknown): boolean {
  if (command.kind === 'lend') return (answer as DeliveryDomainAnswers['lend']).place === null;
  return command.kind === 'begin' && (answer as Work).reports.length === 0;
}

/** Whether somebody has to be told of work that is there: not while the courier that asks goes on with it. */
function leavesWork(command: DeliveryDomainCommand, answer: unknown): boolean {
  if (command.kind === 'finish') return (answer as Work).dialogue === null;
  if (command.kind === 'keepAlive') return false;
  return command.kind !== 'reported' && !(answer instanceof Continue);
}

function setPaused({ head, turn }: Queue, isPaused: boolean): { readonly changed: boolean } {
  const changed = head.isPaused !== isPaused;
  head.isPaused = isPaused;
  if (changed && isPaused) head.pausedMs = turn.earliestMs;
  if (changed && !isPaused) {
    head.pauses = [...(head.pauses ?? []), [head.pausedMs ?? 0, turn.latestMs] as const].slice(-pausesMax);
    delete head.pausedMs;
  }
  if (!isPaused) {
    head.unreached = 0;
    head.unreachedUntilMs = 0;
  }
  if (changed) turn.record({ subject: `queue ${turn.key}`, kind: isPaused ? 'paused' : 'resumed', detail: {} });
  return { changed };
}
