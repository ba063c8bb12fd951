/**
 * A network that delays and drops IP packets, so that the kernel's own TCP retransmits and backs off. It needs no netem.
 *
 * Servers listen on `listenHost` and clients dial `dialHost`. The kernel routes such a packet to a TUN device. This class
 * swaps its source and destination addresses, which leaves all checksums valid, and writes it back later or not at all.
 */
import { networkInterfaces } from 'node:os';
import { systemClock } from '../../runtime/base/clock.ts';
import type { Impairment } from './mesh-proxy-pipe.ts';
import { TunDevice } from './tun-device.ts';

/** RFC 2544 reserves these addresses for benchmarks. */
export const packetHosts = { listenHost: '198.18.0.1', dialHost: '198.18.0.2' } as const;

const pollMs = 2;

export class PacketLink {
  readonly #device: TunDevice;
  readonly #queue: { readonly dueMs: number; readonly packet: Buffer }[] = [];
  #impairment: Impairment = { delayMs: 0, isLost: null };
  #cancelPoll: () => void = () => undefined;

  /** @throws {Error} outside a private network namespace, because the device would change the machine's routes */
  constructor() {
    if (Object.keys(networkInterfaces()).some((name) => name !== 'lo')) {
      throw new Error('--packets needs a private network namespace. Fix: run "unshare -rn npm run drill -- ...".');
    }
    this.#device = new TunDevice('drill0', `${packetHosts.listenHost}/30`);
    this.#poll();
  }

  impair(impairment: Impairment): void {
    this.#impairment = impairment;
  }

  close(): void {
    this.#cancelPoll();
    this.#device.close();
  }

  #poll(): void {
    const nowMs = systemClock.monotonicMs();
    const { delayMs, isLost } = this.#impairment;
    for (const packet of this.#device.read()) {
      if (isLost?.() !== true) this.#queue.push({ dueMs: nowMs + delayMs, packet: reflected(packet) });
    }
    const notDue = this.#queue.findIndex(({ dueMs }) => dueMs > nowMs);
    for (const { packet } of this.#queue.splice(0, notDue < 0 ? this.#queue.length : notDue)) {
      this.#device.write(packet);
    }
    this.#cancelPoll = systemClock.after(pollMs, () => this.#poll());
  }
}

/** Returns a copy of an IPv4 packet with its source and destination addresses swapped. */
function reflected(packet: Buffer): Buffer {
  const copy = Buffer.from(packet);
  packet.copy(copy, 12, 16, 20);
  packet.copy(copy, 16, 12, 16);
  return copy;
}
