/**
 * Appends of a leader on their way into the core: unpacked, checked, and held until the bodies that they name are here.
 *
 *     append -> all bodies here ──────────────────────────────> step
 *        └───-> one is lacking: what stands before it -> step;  the msg waits, the body is asked for
 *                                                     body here -> the msg, and all that came behind it -> step
 *
 * Promises: no entry reaches the core whose bytes are not what their checksums say, or whose bodies are not here, so none is
 * acked; what waits is bounded, since the leader sends again what is not acked.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { logIndex, type NodeId } from '../../../runtime/base/ids.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import type { BodyTracker } from '../../../runtime/store/bodies.ts';
import type { Position, RaftMessage } from '../../raft/protocol.ts';
import type { BodyStager } from '../bodies/body-stager.ts';
import { decodeEntries } from './entry-packing.ts';
import type { HostedGroup } from '../hosted-group.ts';
import { Payload } from '../log/payload.ts';
import type { WireEntry } from './wire.ts';

type Append = Extract<RaftMessage, { kind: 'append' }>;

/** Msgs that wait for one group. */
const parkedMax = 64;

interface Passed {
  readonly from: NodeId;
  readonly message: Append;
}

/** What waits for one group, all of one term: no entry twice, and none missing. */
interface Parked {
  readonly messages: Passed[];
  /** Of the first of them, bodies that have not come yet. */
  lacking: Set<string>;
}

export interface AppendIntakeOptions {
  readonly bodies: BodyTracker;
  readonly staging: BodyStager;
  readonly step: (group: HostedGroup, from: NodeId, message: Append) => void;
  readonly want: (group: HostedGroup, from: NodeId, hashes: readonly string[]) => void;
  /** A peer sent what cannot be; nothing of it was taken. */
  readonly refused: (from: NodeId, error: unknown) => void;
}

export class AppendIntake {
  readonly #o: AppendIntakeOptions;
  readonly #parked = new Map<HostedGroup, Parked>();

  constructor(options: AppendIntakeOptions) {
    this.#o = options;
  }

  get parked(): number {
    return this.#parked.size;
  }

  take(group: HostedGroup, from: NodeId, head: Append, wire: readonly WireEntry[]): void {
    let parked = this.#parked.get(group);
    // A copy began meanwhile, and the log goes on behind it: nobody needs what lies before.
    if (parked !== undefined && isPast(parked, head) && hasPrevious(group, head.previous)) {
      this.#parked.delete(group);
      parked = undefined;
    }
    const isBehind = parked?.messages[0]!.message.term === head.term;
    if (isBehind) return this.#park(group, parked!, from, head, wire);
    const message = this.#decoded(group, from, head, wire, parked !== undefined || hasPrevious(group, head.previous));
    if (message === null) return;
    // Of a new leader: what the old one sent is of no use. Of an old one: the core says so.
    if (parked !== undefined && message.term > parked.messages[0]!.message.term) this.#parked.delete(group);
    this.#pass(group, { from, message });
  }

  /** A body that may have been lacking is here, or will not come. */
  arrived(hash: string, isHere: boolean): void {
    for (const [group, parked] of this.#parked) {
      // Thousands come for one msg: looked at anew for each of them, they would keep the loop for seconds.
      if (!parked.lacking.delete(hash)) continue;
      // Nobody has it: the leader sends again, and by then somebody may.
      if (!isHere) this.#parked.delete(group);
      else if (parked.lacking.size === 0) this.#check(group, parked);
    }
  }

  /** Behind what waits already. The leader sends that again and again until it is acked. */
  #park(group: HostedGroup, parked: Parked, from: NodeId, head: Append, wire: readonly WireEntry[]): void {
    const { messages, lacking } = parked;
    const last = messages.at(-1)!;
    const end = endOf(last.message);
    const known = end.index - head.previous.index;
    if (known >= wire.length) {
      // What is committed meanwhile is said once.
      const committed = logIndex(Math.max(last.message.committed, head.committed));
      messages[messages.length - 1] = { from: last.from, message: { ...last.message, committed } };
      this.#o.want(group, from, [...lacking]);
    } else if (known >= 0 && messages.length < parkedMax) {
      const message = this.#decoded(group, from, { ...head, previous: end }, wire.slice(known), true);
      if (message !== null) messages.push({ from, message });
    }
  }

  /** null: it cannot be. */
  #decoded(
    group: HostedGroup,
    from: NodeId,
    head: Append,
    wire: readonly WireEntry[],
    hasEntries: boolean,
  ): Append | null {
    if (wire.length === 0 || !hasEntries) return head;
    try {
      const isWitness = isWitnessBehind(group, this.#parked.get(group)?.messages);
      return { ...head, entries: decodeEntries(head.previous, wire, group, isWitness) };
    } catch (error) {
      if (!(error instanceof OperationError) && !(error instanceof CorruptRowError)) throw error;
      this.#o.refused(from, error);
      return null;
    }
  }

  /** All that the first waited for has come. */
  #check(group: HostedGroup, parked: Parked): void {
    const { messages } = parked;
    const first = messages[0]!;
    const { hashes } = this.#lacking(first.message);
    if (hashes.size > 0) {
      // Those that were here when it was parked: nothing protected them.
      parked.lacking = hashes;
      this.#o.want(group, first.from, [...hashes]);
      return;
    }
    this.#parked.delete(group);
    for (const [at, next] of messages.entries()) {
      this.#pass(group, next);
      const again = this.#parked.get(group);
      if (again === undefined) continue;
      again.messages.push(...messages.slice(at + 1));
      return;
    }
  }

  #pass(group: HostedGroup, { from, message }: Passed): void {
    if (message.entries.every(bringsItsBodies)) return this.#o.step(group, from, message);
    const { hashes, before } = this.#lacking(message);
    if (hashes.size === 0) {
      this.#o.step(group, from, message);
      return;
    }
    if (before > 0) this.#o.step(group, from, { ...message, entries: message.entries.slice(0, before) });
    // One of an old leader that came late pushes nothing out.
    if (this.#parked.has(group)) return;
    this.#parked.set(group, { messages: [{ from, message }], lacking: hashes });
    this.#o.want(group, from, [...hashes]);
  }

  /** @returns bodies that are not here, and how many entries stand before the first that names one */
  #lacking({ entries }: Append): { readonly hashes: Set<string>; readonly before: number } {
    const hashes = new Set<string>();
    let before = 0;
    let brought: Set<string> | undefined;
    for (const [at, { payload }] of entries.entries()) {
      if (!(payload instanceof Payload) || payload.hashes.length === 0) continue;
      for (const { hash } of payload.bodies) {
        brought ??= new Set();
        brought.add(hash);
      }
      for (const hash of payload.hashes) {
        if (brought?.has(hash) || hashes.has(hash) || this.#isHere(hash)) continue;
        if (hashes.size === 0) before = at;
        hashes.add(hash);
      }
    }
    return { hashes, before };
  }

  #isHere(hash: string): boolean {
    return this.#o.bodies.isExpected(hash) || this.#o.staging.isWhole(hash);
  }
}

/** As nearly all do. */
const bringsItsBodies = ({ payload }: Append['entries'][number]): boolean =>
  !(payload instanceof Payload) || payload.hashes.every((hash) => payload.bodies.some((body) => body.hash === hash));

/** Whether it goes on somewhere behind all that waits. */
const isPast = ({ messages }: Parked, { term, previous }: Append): boolean =>
  messages[0]!.message.term === term && endOf(messages.at(-1)!.message).index < previous.index;

/** Where the last of its entries stands. */
function endOf({ previous, entries }: Append): Position {
  const { index, term } = entries.at(-1) ?? previous;
  return { index, term };
}

/**
 * Otherwise the core refuses the msg whatever its entries hold, and they may hold nothing: whoever lacks those before them
 * may not know yet that it is the witness.
 */
function hasPrevious({ raft }: HostedGroup, previous: Append['previous']): boolean {
  return previous.index <= raft.committedIndex || raft.log.holds(previous);
}

/** Whether this node is the witness by all that it was sent: what is parked is not in its log yet. */
function isWitnessBehind(group: HostedGroup, parked: readonly Passed[] | undefined): boolean {
  if (parked === undefined) return group.isWitness;
  const entry = parked
    .flatMap(({ message }) => message.entries)
    .findLast(({ configuration }) => configuration !== null);
  if (entry === undefined || group.keepsPositions) return group.isWitness;
  return entry.configuration?.witness === group.self;
}
