/** Decodes replication frames and dispatches each message. A malformed frame is rejected and never stops the node. */
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Frame, Lane, TransportEvents } from '../../mesh/transport.ts';
import { isOfCampaign } from '../../raft/step.ts';
import type { AppendIntake } from './append-intake.ts';
import type { BodyFetcher } from '../bodies/body-fetcher.ts';
import type { BodyProvider } from '../bodies/body-provider.ts';
import { frameRefused } from '../codes.ts';
import type { SnapshotReceiver } from '../snapshot/snapshot-receiver.ts';
import type { SnapshotSender } from '../snapshot/snapshot-sender.ts';
import type { Intake } from '../host-options.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { ReplicaPurger } from '../recovery/replica-purger.ts';
import type { StateHashes } from '../log/state-hashes.ts';
import type { RaftDriver } from '../raft-driver.ts';
import { type HostMessage, type Incoming as Message, encodeHost } from './wire.ts';
import { decodeFrame } from './wire-decoding.ts';
import { acknowledgesUnknown, contradictsCommitted } from '../../raft/divergence.ts';
import type { MessageSender } from './message-sender.ts';

export interface MessageReceiverOptions {
  readonly groups: readonly HostedGroup[];
  readonly messagesMax: number;
  readonly stepping: RaftDriver;
  /** True if a live peer claims to lead the shard. */
  readonly hearsLeader: (shard: ShardId) => boolean;
  readonly intake: AppendIntake;
  readonly accepts: ((shard: ShardId) => Intake) | undefined;
  readonly fetching: BodyFetcher;
  readonly bodies: BodyProvider;
  readonly copying: SnapshotReceiver;
  readonly giving: SnapshotSender;
  readonly hashes: StateHashes;
  readonly quarantine: (group: HostedGroup) => void;
  readonly purging: ReplicaPurger;
  readonly outgoing: MessageSender;
  /** The peer leads the shard without entries that are committed here. */
  readonly diverged: (shard: ShardId, leader: NodeId) => void;
  readonly mayDepose: (() => boolean) | undefined;
  readonly peerDiverged: ((peer: NodeId, shard: ShardId) => void) | undefined;
  readonly regressed: ((peer: NodeId) => void) | undefined;
  /** Runs `act` as one event of the host. */
  readonly event: (act: () => void) => void;
  readonly refused: (from: NodeId, error: unknown) => void;
}

export class MessageReceiver implements TransportEvents {
  readonly #o: MessageReceiverOptions;

  constructor(options: MessageReceiverOptions) {
    this.#o = options;
  }

  received(from: NodeId, _lane: Lane, frame: Frame): void {
    const { groups, messagesMax, event, refused } = this.#o;
    let messages: readonly Message[];
    try {
      messages = decodeFrame(frame, { shardCount: groups.length, messagesMax });
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      refused(from, error);
      return;
    }
    event(() => {
      // Checked first, because the other messages may overwrite entries whose commit this node has not recorded.
      const proof = messages.find((of) => provesDivergence(groups[of.shard]!, of));
      if (proof !== undefined) return this.#o.diverged(groups[proof.shard]!.shard, from);
      for (const message of messages) this.#take(from, message);
    });
  }

  linked(peer: NodeId): void {
    const { groups, stepping, fetching, copying, event } = this.#o;
    event(() => {
      for (const group of groups) {
        if (group.hasMember(peer)) stepping.step(group, { kind: 'linkReset', node: peer });
      }
      fetching.linked(peer);
      copying.linked(peer);
    });
  }

  unlinked(_peer: NodeId): void {
    // Nothing to do: liveness decides whether the peer is alive, and lost messages are resent when the link returns.
  }

  #take(from: NodeId, of: Message): void {
    const { groups, stepping, hearsLeader, intake } = this.#o;
    const group = groups[of.shard]!;
    if (of.kind === 'host') return this.#takeHost(group, from, of.message);
    const { message } = of;
    const isOfLeader = message.kind === 'append' || message.kind === 'install' || message.kind === 'readProbe';
    if (isOfLeader && message.term < group.raft.term && this.#o.mayDepose?.() === false) return;
    if (message.kind === 'append' || message.kind === 'install') {
      const accepted = this.#o.accepts?.(group.shard) ?? 'everything';
      if (accepted === 'nothing' || (message.kind === 'install' && accepted !== 'everything')) return;
      if (message.kind === 'append') {
        return intake.take(group, from, message, of.entries, accepted !== 'entriesWithoutBodies');
      }
    }
    if (message.kind === 'appendAnswer' && acknowledgesUnknown(group.raft, message)) {
      this.#o.peerDiverged?.(from, group.shard);
      return this.#o.outgoing.sendAlone(
        from,
        'log',
        encodeHost(group.shard, { kind: 'diverged', index: message.at.index }),
      );
    }
    // A replica that lost the end of its log cannot compare logs, so it must not vote.
    const isPoll = message.kind === 'vote' || message.kind === 'preVote';
    if (isPoll && group.mark.installing?.isMute === true) return;
    const isHeard = isOfCampaign(message) && hearsLeader(group.shard);
    const follower = message.kind === 'appendAnswer' && !message.isTaken ? group.raft.followers.get(from) : undefined;
    const acknowledged = follower?.match ?? 0;
    stepping.step(group, { kind: 'message', from, message, hearsLeader: isHeard });
    if (follower?.isInstalling === false && follower.match < acknowledged) this.#o.regressed?.(from);
  }

  #takeHost(group: HostedGroup, from: NodeId, message: HostMessage): void {
    const { fetching, bodies, copying, giving, hashes, stepping, quarantine, purging, refused } = this.#o;
    switch (message.kind) {
      case 'bodiesWanted':
        return bodies.wanted(from, message.wanted, message.id, message.bytesMax);
      case 'bodies':
        return fetching.received(from, message.pieces, message.id, message.hasMore);
      case 'copyWanted':
        return giving.wanted(group, from, message.base, message.after, message.bytesMax);
      case 'copy': {
        const { base, after, part } = message;
        if (copying.received(group, from, base, after, part)) return;
        return refused(from, frameRefused(`a snapshot of shard ${group.shard} contains rows of another shard`));
      }
      case 'copied':
        giving.ended(group, from);
        stepping.step(group, { kind: 'snapshotSent', to: from, isInstalled: true });
        return;
      case 'hash':
        return hashes.received(group, from, message.index, message.hash);
      case 'quarantine':
        // Only the current leader has compared the hashes of all replicas.
        if (from === group.raft.leader) quarantine(group);
        return;
      case 'diverged':
        return;
      case 'memberAsked':
        return purging.asked(group, from);
      case 'removed':
        return purging.told(group, message.at, message.configuration);
    }
  }
}

function provesDivergence({ raft }: HostedGroup, of: Message): boolean {
  if (of.kind === 'raft') return contradictsCommitted(raft, of.message, of.entries);
  return of.message.kind === 'diverged' && of.message.index <= raft.committedIndex;
}
