/**
 * A network that delays and drops IP packets, so that the kernel's own TCP retransmits and backs off. It needs no netem.
 *
 * Servers listen on `listenHost` and clients dial `dialHost`. The kernel routes such a packet to a TUN device. This class
 * swaps its source and destination addresses, which leaves all checksums valid, and writes it back later or not at all.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { systemClock } from '../../runtime/base/clock.ts';
import type { Impairment } from './mesh-proxy-pipe.ts';
import { findTool } from './tools.ts';

/** RFC 2544 reserves these addresses for benchmarks. */
export const packetHosts = { listenHost: '198.18.0.1', dialHost: '198.18.0.2' } as const;

const device = 'drill0';
const pollMs = 2;
const ipv4HeaderBytes = 20;
/** Node has no ioctl. This names the inherited descriptor with TUNSETIFF and the flags IFF_TUN | IFF_NO_PI. */
const attachScript = `import fcntl, struct; fcntl.ioctl(3, 0x400454ca, struct.pack('16sH22x', b'${device}', 0x1001))`;

export class PacketLink {
  readonly #fd: number;
  readonly #buffer = Buffer.alloc(65_536);
  readonly #queue: { readonly dueMs: number; readonly packet: Buffer }[] = [];
  #impairment: Impairment = { delayMs: 0, isLost: null };
  #cancelPoll: () => void = () => undefined;

  /** @throws {Error} outside a private network namespace, because the device would change the machine's routes */
  constructor() {
    if (Object.keys(networkInterfaces()).some((name) => name !== 'lo')) {
      throw new Error('--packets needs a private network namespace. Fix: run "unshare -rn npm run drill -- ...".');
    }
    this.#fd = openSync('/dev/net/tun', constants.O_RDWR | constants.O_NONBLOCK);
    this.#run('python3', ['-c', attachScript]);
    this.#run('ip', ['link', 'set', 'lo', 'up']);
    this.#run('ip', ['address', 'add', `${packetHosts.listenHost}/30`, 'dev', device]);
    this.#run('ip', ['link', 'set', device, 'txqueuelen', '20000', 'up']);
    this.#poll();
  }

  impair(impairment: Impairment): void {
    this.#impairment = impairment;
  }

  close(): void {
    this.#cancelPoll();
    closeSync(this.#fd);
  }

  #run(tool: 'python3' | 'ip', words: readonly string[]): void {
    const path = findTool(tool);
    if (path === null) throw new Error(`--packets needs ${tool}. Fix: apt-get install python3 iproute2`);
    const { status, stderr } = spawnSync(path, words, { stdio: ['ignore', 'ignore', 'pipe', this.#fd] });
    if (status !== 0) throw new Error(`Cannot set up the TUN device with ${tool}: ${String(stderr).trim()}`);
  }

  #poll(): void {
    const nowMs = systemClock.monotonicMs();
    const { delayMs, isLost } = this.#impairment;
    for (let packet = this.#read(); packet !== null; packet = this.#read()) {
      const isIpv4 = packet.length >= ipv4HeaderBytes && packet.readUInt8(0) >> 4 === 4;
      if (isIpv4 && isLost?.() !== true) this.#queue.push({ dueMs: nowMs + delayMs, packet: reflected(packet) });
    }
    const notDue = this.#queue.findIndex(({ dueMs }) => dueMs > nowMs);
    for (const { packet } of this.#queue.splice(0, notDue < 0 ? this.#queue.length : notDue)) {
      writeSync(this.#fd, packet);
    }
    this.#cancelPoll = systemClock.after(pollMs, () => this.#poll());
  }

  #read(): Buffer | null {
    try {
      return this.#buffer.subarray(0, readSync(this.#fd, this.#buffer));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return null;
      throw error;
    }
  }
}

/** Returns a copy of an IPv4 packet with its source and destination addresses swapped. */
function reflected(packet: Buffer): Buffer {
  const copy = Buffer.from(packet);
  packet.copy(copy, 12, 16, 20);
  packet.copy(copy, 16, 12, 16);
  return copy;
}
