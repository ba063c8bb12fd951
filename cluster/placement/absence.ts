/**
 * Marks a node as absent when it has been dead for too long, so that its replicas are rebuilt elsewhere until it returns.
 *
 * The metadata leader decides from its own observation. A new leader uses its own elapsed time, since every node watches every
 * other.
 *
 * Guarantees: a node that hears fewer than half of the members marks none, because it may itself be partitioned.
 * Leaves to others: the resulting placement (`desired-placement.ts`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import type { ClusterMap, MemberCommand } from '../membership/metadata/protocol.ts';
import { PeriodicCheck } from './periodic-check.ts';

export interface AbsenceOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly isAlive: (node: NodeId) => boolean;
  readonly leadsMetadata: () => boolean;
  readonly map: () => ClusterMap | null;
  readonly say: (command: MemberCommand) => Promise<unknown>;
  /** 0: only `remove` ends waiting. */
  readonly repairAfterMs: () => number;
}

export class AbsenceWatch {
  readonly #o: AbsenceOptions;
  readonly #looks: PeriodicCheck;
  readonly #silentSinceMs = new Map<NodeId, number>();
  #isSaying = false;

  constructor(options: AbsenceOptions) {
    this.#o = options;
    this.#looks = new PeriodicCheck(options.clock, () => this.#look());
  }

  start(): void {
    this.#looks.start();
  }

  stop(): void {
    this.#looks.stop();
  }

  /** When copies of a silent node are made elsewhere, in ms from now; null: it is heard, or is waited for always. */
  dueInMs(node: NodeId): number | null {
    const sinceMs = this.#silentSinceMs.get(node);
    const afterMs = this.#o.repairAfterMs();
    if (sinceMs === undefined || afterMs === 0) return null;
    return Math.max(0, sinceMs + afterMs - this.#o.clock.monotonicMs());
  }

  #look(): void {
    const { self, clock, isAlive, leadsMetadata, map } = this.#o;
    const members = map()?.nodes.filter(
      ({ id, state, started }) => id !== self && state !== 'removed' && started !== null,
    );
    if (members === undefined) return;
    for (const { id } of members) {
      if (isAlive(id)) this.#silentSinceMs.delete(id);
      else if (!this.#silentSinceMs.has(id)) this.#silentSinceMs.set(id, clock.monotonicMs());
    }
    // The loss of the standby region must not stop repairs in the main region.
    const voters = members.filter(({ isStandby }) => isStandby !== true);
    const heard = voters.filter(({ id }) => isAlive(id)).length;
    if (!leadsMetadata() || 2 * heard < voters.length) return;
    const wrong = members.find(({ id, absentSinceMs }) => {
      // Silent and absent by an earlier leader's word: it stays so, however long this node has listened.
      return absentSinceMs === undefined ? this.dueInMs(id) === 0 : isAlive(id);
    });
    if (wrong === undefined) return;
    const isAbsent = wrong.absentSinceMs === undefined;
    void this.#say({ kind: 'absent', node: wrong.id, isAbsent });
  }

  async #say(command: MemberCommand): Promise<void> {
    if (this.#isSaying) return;
    this.#isSaying = true;
    // If the command fails, the map is unchanged and the next check sends it again.
    await this.#o.say(command).catch(() => undefined);
    this.#isSaying = false;
  }
}
