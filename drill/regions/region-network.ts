/**
 * One network namespace for each region, and a router between them that delays and drops IP packets. It needs no netem.
 *
 * The nodes of a region share one address and reach each other without delay. The clients are in the namespace of this process.
 * They reach every region without delay, even one that is cut off, so that a minority gets the chance to accept mail by mistake.
 */
import { systemClock } from '../../runtime/base/clock.ts';
import { TunDevice } from '../harness/tun-device.ts';
import { type OpenNamespace, openNamespace } from './namespaces.ts';

/** RFC 2544 reserves these addresses for benchmarks. The third byte selects the device, and 0 is that of the clients. */
const hostOf = (index: number): string => `198.18.${index}.1`;
export const clientHost = hostOf(0);
const destinationByte = 18;
const pollMs = 2;

interface Delayed {
  readonly dueMs: number;
  readonly to: TunDevice;
  readonly packet: Buffer;
}

export class RegionNetwork {
  /** Between any two regions. */
  roundTripMs = 0;
  readonly #regions: readonly string[];
  readonly #namespaces: readonly OpenNamespace[];
  readonly #devices: readonly TunDevice[];
  readonly #delayed: Delayed[] = [];
  #cutOff: number | null = null;
  #cancelPoll: () => void = () => undefined;

  static async open(regions: readonly string[]): Promise<RegionNetwork> {
    const namespaces = await Promise.all(regions.map(openNamespace));
    try {
      return new RegionNetwork(regions, namespaces);
    } catch (error) {
      for (const namespace of namespaces) namespace.close();
      throw error;
    }
  }

  private constructor(regions: readonly string[], namespaces: readonly OpenNamespace[]) {
    this.#regions = regions;
    this.#namespaces = namespaces;
    this.#devices = [undefined, ...namespaces].map(
      (namespace, index) => new TunDevice(`drill${index}`, `${hostOf(index)}/16`, namespace),
    );
    this.#poll();
  }

  hostOf(region: string): string {
    return hostOf(this.#indexOf(region));
  }

  /** Returns the command prefix that runs a program in the region. */
  enter(region: string): readonly string[] {
    return this.#namespaces[this.#indexOf(region) - 1]!.enter;
  }

  /** Silently drops all packets between this region and the others, including those in flight. */
  cutOff(region: string): void {
    this.#cutOff = this.#indexOf(region);
    const kept = this.#delayed.filter(({ packet }) => !this.#isDropped(packet));
    this.#delayed.splice(0, this.#delayed.length, ...kept);
  }

  heal(): void {
    this.#cutOff = null;
  }

  close(): void {
    this.#cancelPoll();
    for (const device of this.#devices) device.close();
    for (const namespace of this.#namespaces) namespace.close();
  }

  #indexOf(region: string): number {
    return this.#regions.indexOf(region) + 1;
  }

  #isDropped(packet: Buffer): boolean {
    return endsOf(packet).some((end) => end === this.#cutOff);
  }

  #poll(): void {
    const nowMs = systemClock.monotonicMs();
    for (const packet of this.#devices.flatMap((device) => device.read())) {
      const [source, destination] = endsOf(packet);
      const to = this.#devices[destination];
      if (to === undefined) continue;
      if (source === 0 || destination === 0) to.write(packet);
      else if (!this.#isDropped(packet)) this.#delayed.push({ dueMs: nowMs + this.roundTripMs / 2, to, packet });
    }
    const notDue = this.#delayed.findIndex(({ dueMs }) => dueMs > nowMs);
    for (const { to, packet } of this.#delayed.splice(0, notDue < 0 ? this.#delayed.length : notDue)) to.write(packet);
    this.#cancelPoll = systemClock.after(pollMs, () => this.#poll());
  }
}

/** Returns the device numbers of a packet's source and destination. */
const endsOf = (packet: Buffer): readonly [number, number] => [
  packet.readUInt8(destinationByte - 4),
  packet.readUInt8(destinationByte),
];
