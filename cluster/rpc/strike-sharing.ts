/**
 * Sends this node's strikes (`runtime/actor/turn-strikes.ts`) to its peers, so that the attempts of a turn are counted across nodes.
 *
 * All of them are sent at each new strike and over each new link, because a stalled node loses its links. A lost frame costs at most
 * another attempt. Ages are sent instead of times, because clocks differ.
 */
import type { TurnGuard } from '../../runtime/actor/turn-guard.ts';
import { type Strike, strikesMax } from '../../runtime/actor/turn-strikes.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { FrameFields } from './frame-fields.ts';
import type { PeerCalls } from './peer-calls.ts';
import { kind } from './wire.ts';

export interface StrikeSharingOptions {
  readonly guard: TurnGuard;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly peers: () => readonly NodeId[];
  /** False while some node would reject the frame. */
  readonly isSupported: () => boolean;
}

const nameCharactersMax = 64;

export function shareStrikes({ guard, calls, clock, peers, isSupported }: StrikeSharingOptions): void {
  const { strikes } = guard;
  const send = (peer: NodeId): void => {
    if (strikes.isEmpty || !calls.isLinked(peer) || !isSupported()) return;

    const sent = strikes.all().map((each) => [each.id, each.turn, each.isProven, Math.round(strikes.ageMs(each))]);
    calls.send(peer, 'log', [kind.strikes, sent]);
  };
  const decode = (frame: unknown): Strike => {
    const fields = new FrameFields(frame);
    return {
      id: fields.text('id', nameCharactersMax),
      turn: fields.text('turn', nameCharactersMax),
      isProven: fields.flag('isProven'),
      atMs: clock.nowMs() - fields.count('ageMs'),
    };
  };

  calls.onTold(kind.strikes, (_from, fields) => strikes.add(fields.list('strikes', strikesMax).map(decode)));
  calls.onLinked(send);
  guard.cluster = { struck: () => peers().forEach(send), isUpgraded: isSupported };
}
