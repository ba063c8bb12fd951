/**
 * Detects diverged replicas. The leader periodically compares a rolling hash of applied entries at the same index.
 *
 *     leader: hash at index ──> follower: its own hash at that index ──> leader: find the majority
 *
 *     a follower differs from the majority    it is reinstalled from a snapshot
 *     the leader differs from the majority    it steps down and is reinstalled
 *     no majority                             the shard stops
 *
 * Leaves to others: acting on the verdict (`../recovery/quarantine.ts`).
 */
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import { encodeHost } from '../wire/wire.ts';

/** Applied entries between two comparisons. */
export const comparedEvery = 1_024;

export type Verdict =
  | { readonly kind: 'reinstall'; readonly nodes: readonly NodeId[]; readonly index: number }
  | { readonly kind: 'reinstallLeader'; readonly index: number }
  | { readonly kind: 'stop'; readonly index: number };

interface Round {
  readonly index: number;
  readonly hash: number;
  readonly answers: Map<NodeId, number>;
}

export class StateHashes {
  readonly #outgoing: MessageSender;
  readonly #judge: (group: HostedGroup, verdict: Verdict) => void;
  /** The hash at the last applied index that is a multiple of `comparedEvery`. */
  readonly #marks = new Map<HostedGroup, { readonly index: number; readonly hash: number }>();
  readonly #asked = new Map<HostedGroup, { readonly from: NodeId; readonly index: number }>();
  readonly #rounds = new Map<HostedGroup, Round>();

  constructor(outgoing: MessageSender, judge: (group: HostedGroup, verdict: Verdict) => void) {
    this.#outgoing = outgoing;
    this.#judge = judge;
  }

  /** Called for each applied entry. */
  applied(group: HostedGroup): void {
    const { index, hash } = group.applied;
    if (index % comparedEvery !== 0 || group.isAlone) return;
    // During a snapshot the hash is provisional. A late request would get it, and the leader would order another snapshot.
    if (group.mark.installing !== null) return;
    this.#marks.set(group, { index, hash });
    const { raft } = group;
    if (raft.role === 'leader') {
      this.#rounds.set(group, { index, hash, answers: new Map() });
      for (const { node, isWitness, isInstalling } of raft.followers.values()) {
        if (!isWitness && !isInstalling) this.#say(group, node, index, hash);
      }
      return;
    }
    const asked = this.#asked.get(group);
    if (asked?.index === index) this.#say(group, asked.from, index, hash);
  }

  /** Handles a `hash` message: a request on a follower, an answer on the leader. */
  received(group: HostedGroup, from: NodeId, index: number, hash: number): void {
    const round = this.#rounds.get(group);
    if (group.raft.role === 'leader') {
      if (round?.index !== index || !group.raft.followers.has(from)) return;
      round.answers.set(from, hash);
      this.#decide(group, round);
      return;
    }
    // A witness or an incomplete replica has no state to compare.
    if (group.mark.installing !== null || group.isWitness) return;
    const mark = this.#marks.get(group);
    if (mark?.index === index) this.#say(group, from, index, mark.hash);
    else if (group.applied.index < index) this.#asked.set(group, { from, index });
  }

  #decide(group: HostedGroup, { index, hash, answers }: Round): void {
    const others = [...group.raft.followers.values()].filter(({ isWitness, isVoter }) => !isWitness && isVoter);
    const counts = new Map([[hash, 1]]);
    for (const { node } of others) {
      const of = answers.get(node);
      if (of !== undefined) counts.set(of, (counts.get(of) ?? 0) + 1);
    }
    const majority = [...counts].find(([, count]) => count > (others.length + 1) / 2)?.[0];
    if (majority === hash) {
      const nodes = [...answers].filter(([, of]) => of !== hash).map(([node]) => node);
      // Keep the round open for followers that answer later.
      for (const node of nodes) answers.delete(node);
      if (nodes.length > 0) this.#judge(group, { kind: 'reinstall', nodes, index });
      return;
    }
    const isDecided = majority !== undefined || others.every(({ node }) => answers.has(node));
    if (!isDecided) return;
    this.#rounds.delete(group);
    this.#judge(group, { kind: majority === undefined ? 'stop' : 'reinstallLeader', index });
  }

  #say(group: HostedGroup, to: NodeId, index: number, hash: number): void {
    this.#outgoing.send(to, 'control', encodeHost(group.shard, { kind: 'hash', index, hash }), 0);
  }
}
