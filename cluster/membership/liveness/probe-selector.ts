/**
 * Chooses the peers to ping in a round: all in a small cluster, a random subset in a large one, so that the load per node is
 * bounded.
 *
 * Source: Das, Gupta, Motivala, "SWIM" (2002), §4.3. Going through all members in a random order, then reshuffling, bounds the
 * time until each is probed. Indirect probes are omitted, because nothing here relies on a third node's report.
 */
import type { Random } from '../../../runtime/base/random.ts';
import { shuffled } from './random-choice.ts';
import type { PeerState } from './peer-state.ts';
import type { LivenessSettings } from './settings.ts';

export class ProbeSelector {
  readonly #settings: LivenessSettings;
  readonly #random: Random;
  #order: PeerState[] = [];

  constructor(settings: LivenessSettings, random: Random) {
    this.#settings = settings;
    this.#random = random;
  }

  /** @param claimsVersion of this node's claims: who does not hold it must learn it, whoever is drawn */
  round(peers: ReadonlyMap<unknown, PeerState>, claimsVersion: number): Iterable<PeerState> {
    // This node is a member too.
    const eachRound = this.#settings.pingAllMembersMax - 1;
    if (peers.size <= eachRound) return peers.values();
    const picked = new Set<PeerState>();
    for (const peer of peers.values()) {
      const lags = peer.answers && peer.heldVersion !== claimsVersion;
      // Whoever owes an answer is asked in each round until it gives one or is suspect; then it has its turn as all.
      if (lags || (peer.isDoubtful && peer.status !== 'suspect')) picked.add(peer);
    }
    let draws = eachRound;
    while (draws > 0) {
      if (this.#order.length === 0) this.#order = shuffled([...peers.values()], this.#random);
      const peer = this.#order.pop() as PeerState;
      if (!peers.has(peer.node)) continue;
      picked.add(peer);
      draws--;
    }
    return picked;
  }
}
