/**
 * Tells a replica that it was removed from its shard, and deletes its data.
 *
 *     leader applies the removal ── removed ──> the replica durably discards its log and state, then deletes the rows
 *     a replica that placement no longer wants ── memberAsked ──> leader ── removed, or no answer
 *
 * Guarantees: nothing is discarded before the removal is committed, or by a replica that has been added again since. A
 * discarded replica does not vote: it has forgotten what it acknowledged, and could help a lagging voter undo committed
 * entries. Deletion resumes after a restart.
 * Leaves to others: who should be a member (`cluster/placement/`), reinstalling a replica (`../snapshot/snapshot-receiver.ts`).
 */
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import { isNewer } from '../../raft/log-heads.ts';
import type { Configuration, Position } from '../../raft/protocol.ts';
import { eraseState, type StateEraserOptions } from '../snapshot/state-eraser.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import { encodeHost } from '../wire/wire.ts';

export interface ReplicaPurgerOptions extends StateEraserOptions {
  readonly outgoing: MessageSender;
  /** By the newest map it is to be here: it will be a member again in a moment. */
  readonly isWanted: (shard: ShardId) => boolean;
  /** Else nothing is said: whoever is no member asks again when all can. */
  readonly mayTell: () => boolean;
  readonly release: (group: HostedGroup, configuration: Configuration) => void;
  readonly wake: () => void;
}

/** One pass over the rows of each group. */
interface Pass {
  readonly groups: readonly HostedGroup[];
  at: number;
}

export class ReplicaPurger {
  readonly #o: ReplicaPurgerOptions;
  #waiting = new Set<HostedGroup>();
  #pass: Pass | null = null;

  constructor(options: ReplicaPurgerOptions) {
    this.#o = options;
  }

  /** Leader: a change of members is committed and applied. */
  changed({ shard, raft }: HostedGroup, before: Configuration, now: Configuration, at: Position): void {
    if (raft.role !== 'leader' || !this.#o.mayTell()) return;
    const gone = membersOf(before).filter((node) => node !== raft.self && !membersOf(now).includes(node));
    for (const node of gone) this.#tell(shard, node, at, now);
  }

  ask(group: HostedGroup): void {
    const { leader, self } = group.raft;
    if (leader === null || leader === self || group.isPurged || !this.#o.mayTell()) return;
    this.#o.outgoing.send(leader, 'control', encodeHost(group.shard, { kind: 'memberAsked' }), 0);
  }

  /** By a replica that nobody told, e.g. since it was away. */
  asked(group: HostedGroup, from: NodeId): void {
    const { shard, raft } = group;
    // By a removal that is not committed it may yet be one of those that hold a mail.
    if (raft.role !== 'leader' || !raft.serves || raft.isChanging || group.hasMember(from)) return;
    this.#tell(shard, from, raft.log.positionAt(raft.committed), raft.configuration);
  }

  told(group: HostedGroup, at: Position, configuration: Configuration): void {
    const { raft } = group;
    if (membersOf(configuration).includes(raft.self) || group.isPurged || this.#o.isWanted(group.shard)) return;
    // Whoever was taken in again and counts has acked the entry that says so, which lies behind `at`.
    if (raft.role === 'leader' || isNewer(raft.lastPosition, at)) return;
    this.#o.release(group, configuration);
    this.begin(group);
  }

  /** Its rows go, beginning with the next pass. */
  begin(group: HostedGroup): void {
    this.#waiting.add(group);
    if (this.#pass === null) this.#next();
  }

  #tell(shard: ShardId, node: NodeId, at: Position, configuration: Configuration): void {
    this.#o.outgoing.send(node, 'log', encodeHost(shard, { kind: 'removed', at, configuration }), 0);
  }

  #next(): void {
    const groups = [...this.#waiting];
    this.#waiting = new Set();
    this.#pass = groups.length === 0 ? null : { groups, at: 0 };
    // What was applied may be gathered and not in the store yet, where this would not see it.
    if (this.#pass !== null) this.#later(this.#pass);
  }

  #later(pass: Pass): void {
    this.#o.gathering.whenDurable(() => this.#step(pass));
    this.#o.wake();
  }

  #step(pass: Pass): void {
    const { groups } = pass;
    const group = groups[pass.at++];
    if (group !== undefined) {
      // A replica that gets a snapshot meanwhile deletes its own rows.
      return eraseState(this.#o, {
        shard: group.shard,
        isWanted: () => group.isPurged,
        ended: () => this.#later(pass),
      });
    }
    // One that was a member meanwhile may have new rows, which go with the next pass.
    for (const each of groups) if (each.isPurged && !this.#waiting.has(each)) this.#cleared(each);
    this.#next();
  }

  #cleared(group: HostedGroup): void {
    group.setInstalling({ ...group.mark.installing!, isCleared: true });
    this.#o.gathering.marked(group);
  }
}

const membersOf = ({ voters, learners }: Configuration): readonly NodeId[] => [...voters, ...learners];
