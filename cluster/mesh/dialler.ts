/**
 * Decides when and where to connect to one peer. The node with the smaller name dials; the other probes and knocks.
 *
 * Guarantees: one attempt at a time. After a healthy link breaks the first retry is immediate, then retries back off.
 * `linkRefused` is reported when all addresses refuse, which is within milliseconds of a process being killed.
 * Leaves to others: a single attempt (`dial-attempt.ts`, `probe.ts`), the set of peers (`websocket-transport.ts`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { Random } from '../../runtime/base/random.ts';
import { backoffMs } from '../../runtime/base/waiting.ts';
import type { DialOutcome } from './dial-attempt.ts';
import type { MeshSettings } from './settings.ts';

export interface Cancellable {
  cancel(): void;
}

export interface DiallerOptions {
  /** Whether this node dials, or is dialled. */
  readonly dials: boolean;
  readonly settings: MeshSettings;
  readonly clock: Clock;
  readonly random: Random;
  /** Where the peer should be, the likeliest first; asked anew for each try. */
  addresses(): readonly string[];
  /** Where it may be too: tried as well, but a refusal there says nothing of it. */
  elsewhere(): readonly string[];
  attempt(address: string, isKnock: boolean, done: (outcome: DialOutcome) => void): Cancellable;
  /** @param done whether the peer's machine refused */
  probe(address: string, done: (isRefused: boolean) => void): Cancellable;
  linked(outcome: DialOutcome & { kind: 'linked' }): void;
  nobodyListens(): void;
  /** Called for each attempt or knock that ends without a link. */
  failed(address: string, outcome: DialOutcome): void;
}

/** A node that has moved or restarted is refused for a few seconds (`twin-guard.ts`), which is no reason to back off. */
const isRefusedAs = (outcome: DialOutcome, code: 'moveUnconfirmed' | 'identityInUse'): boolean =>
  outcome.kind === 'refused' && outcome.by === 'them' && outcome.refusal.code === code;

export class Dialler {
  readonly #options: DiallerOptions;
  #isOn = false;
  /** Until then the peer may not know that this node runs. */
  #hasLooked = false;
  #running: Cancellable | null = null;
  readonly #probes = new Set<Cancellable>();
  #wakes: (() => void)[] = [];
  /** Since the last sound link. */
  #failures = 0;
  /** Where the last link was made, or the next address to try. */
  #next = 0;
  /** Of the round under way: how many were tried, and where nobody listens. */
  #tried = 0;
  readonly #refusedAt = new Set<string>();

  constructor(options: DiallerOptions) {
    this.#options = options;
  }

  /** The peer is not linked: look for it, if nobody does yet. */
  start(): void {
    if (this.#isOn) return;
    this.#isOn = true;
    this.#failures = 0;
    if (this.#options.dials) this.#round();
    else this.#probeAndKnock();
  }

  /** The link is gone. @param stoodMs for how long it stood */
  lost(stoodMs: number): void {
    if (stoodMs >= this.#options.settings.steadyMs) return this.start();
    if (this.#isOn) return;
    this.#isOn = true;
    if (!this.#options.dials) return this.#probeAndKnock();
    // A link that breaks as soon as it stands is a failure like others: no storm.
    this.#after(this.#backOffMs(), () => this.#round());
  }

  /** A reason to try at once: a new address, or a knock. */
  hurry(): void {
    if (!this.#isOn || !this.#options.dials || this.#running !== null) return;
    this.#cancelWakes();
    this.#round();
  }

  stop(): void {
    this.#isOn = false;
    this.#cancelWakes();
    this.#running?.cancel();
    this.#running = null;
    for (const probe of this.#probes) probe.cancel();
    this.#probes.clear();
  }

  #round(): void {
    this.#tried = 0;
    this.#refusedAt.clear();
    this.#try();
  }

  #try(): void {
    const places = this.#places();
    if (places.length === 0) return this.#retry(this.#backOffMs());
    const address = places[this.#next % places.length]!;
    this.#running = this.#options.attempt(address, false, (outcome) => {
      this.#running = null;
      if (outcome.kind === 'linked') {
        this.#isOn = false;
        return this.#options.linked(outcome);
      }
      this.#failed(address, places.length, outcome);
    });
  }

  #failed(address: string, of: number, outcome: DialOutcome): void {
    const { settings, failed, nobodyListens, addresses } = this.#options;
    this.#tried++;
    this.#next++;
    if (outcome.kind === 'nobodyListens' && addresses().includes(address) && !this.#refusedAt.has(address)) {
      this.#refusedAt.add(address);
      if (addresses().every((one) => this.#refusedAt.has(one))) nobodyListens();
    }
    failed(address, outcome);
    // Whoever was told may have stopped this.
    if (!this.#isOn) return;
    if (isRefusedAs(outcome, 'moveUnconfirmed')) {
      this.#next--;
      this.#retry(settings.refusedRetryMs);
    } else if (this.#tried < of) this.#try();
    else this.#retry(outcome.kind === 'refused' ? settings.refusedRetryMs : this.#backOffMs());
  }

  #places(): readonly string[] {
    const addresses = this.#options.addresses();
    return [...addresses, ...this.#options.elsewhere().filter((one) => !addresses.includes(one))];
  }

  #retry(delayMs: number): void {
    this.#after(this.#jittered(delayMs), () => this.#round());
  }

  #backOffMs(): number {
    const { retryMsMin, retryMsMax } = this.#options.settings;
    return backoffMs(retryMsMin, Math.min(this.#failures++, 20), retryMsMax);
  }

  /** The peer dials. Whether its machine refuses is asked at once; later it is told where this node is, should it not find it. */
  #probeAndKnock(): void {
    const { settings } = this.#options;
    for (const delayMs of settings.probeDelaysMs) {
      if (delayMs === 0) this.#probeAll();
      else this.#after(delayMs, () => this.#probeAll());
    }
    // A peer that has missed this node for a while dials once a second only.
    if (this.#hasLooked) this.#knockLater(settings.knockMsMin);
    else this.#after(0, () => this.#knock(settings.knockMsMin));
    this.#hasLooked = true;
  }

  #probeAll(): void {
    const addresses = this.#options.addresses();
    let refusedBy = 0;
    for (const address of addresses) {
      const probe = this.#options.probe(address, (isRefused) => {
        this.#probes.delete(probe);
        if (isRefused) refusedBy++;
        if (refusedBy === addresses.length && this.#isOn) this.#options.nobodyListens();
      });
      this.#probes.add(probe);
    }
  }

  #knockLater(delayMs: number): void {
    this.#after(this.#jittered(delayMs), () => this.#knock(backoffMs(delayMs, 1, this.#options.settings.knockMsMax)));
  }

  #knock(againMs: number): void {
    const places = this.#places();
    if (places.length === 0) return this.#knockLater(againMs);
    const address = places[this.#next++ % places.length]!;
    this.#running = this.#options.attempt(address, true, (outcome) => {
      this.#running = null;
      // The knocks stay at an address that answers, because they are the peer's only sign that this node is running.
      if (outcome.kind === 'answered' || isRefusedAs(outcome, 'moveUnconfirmed')) this.#next--;
      this.#options.failed(address, outcome);
      const endsSoon = isRefusedAs(outcome, 'moveUnconfirmed') || isRefusedAs(outcome, 'identityInUse');
      if (this.#isOn) this.#knockLater(endsSoon ? this.#options.settings.knockMsMin : againMs);
    });
  }

  /** From a half of it up to the whole: nodes that fell out at once do not come back at once. */
  #jittered(delayMs: number): number {
    const [byte = 0] = this.#options.random.bytes(1);
    return delayMs * (0.5 + byte / 510);
  }

  #after(delayMs: number, wake: () => void): void {
    const cancel = this.#options.clock.after(delayMs, () => {
      this.#wakes = this.#wakes.filter((other) => other !== cancel);
      wake();
    });
    this.#wakes.push(cancel);
  }

  #cancelWakes(): void {
    for (const cancel of this.#wakes.splice(0)) cancel();
  }
}
