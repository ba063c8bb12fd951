/** A TUN device, through which this process reads and writes the IP packets of a network namespace. */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import { findTool } from './tools.ts';

const ipv4HeaderBytes = 20;
/** Node has no ioctl. This names the inherited descriptor with TUNSETIFF and the flags IFF_TUN | IFF_NO_PI. */
const attachScript =
  "import fcntl, struct, sys; fcntl.ioctl(3, 0x400454ca, struct.pack('16sH22x', sys.argv[1].encode(), 0x1001))";

/** A network namespace that a process keeps open. */
export interface Namespace {
  readonly pid: number;
  /** The command prefix that runs a program in it. */
  readonly enter: readonly string[];
}

export class TunDevice {
  readonly #fd = openSync('/dev/net/tun', constants.O_RDWR | constants.O_NONBLOCK);
  readonly #buffer = Buffer.alloc(65_536);

  /**
   * @param cidr the address of the device, and the network that is routed to it
   * @param namespace default: the namespace of this process
   */
  constructor(name: string, cidr: string, namespace?: Namespace) {
    // The kernel creates the device in the namespace that opened the descriptor.
    this.#run('python3', ['-c', attachScript, name]);
    if (namespace !== undefined) this.#run('ip', ['link', 'set', name, 'netns', String(namespace.pid)]);
    this.#run('ip', ['link', 'set', 'lo', 'up'], namespace);
    this.#run('ip', ['address', 'add', cidr, 'dev', name], namespace);
    this.#run('ip', ['link', 'set', name, 'txqueuelen', '20000', 'up'], namespace);
  }

  /** Returns copies of the IPv4 packets that are waiting. */
  read(): Buffer[] {
    const packets: Buffer[] = [];
    for (let length = this.#readOne(); length !== null; length = this.#readOne()) {
      const isIpv4 = length >= ipv4HeaderBytes && this.#buffer.readUInt8(0) >> 4 === 4;
      if (isIpv4) packets.push(Buffer.from(this.#buffer.subarray(0, length)));
    }
    return packets;
  }

  write(packet: Buffer): void {
    writeSync(this.#fd, packet);
  }

  close(): void {
    closeSync(this.#fd);
  }

  #readOne(): number | null {
    try {
      return readSync(this.#fd, this.#buffer);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return null;
      throw error;
    }
  }

  #run(tool: 'python3' | 'ip', words: readonly string[], namespace?: Namespace): void {
    const path = findTool(tool);
    if (path === null) throw new Error(`A TUN device needs ${tool}. Fix: apt-get install python3 iproute2`);
    const [program, ...rest] = [...(namespace?.enter ?? []), path, ...words];
    const { status, stderr } = spawnSync(program!, rest, { stdio: ['ignore', 'ignore', 'pipe', this.#fd] });
    if (status !== 0) throw new Error(`Cannot set up the TUN device with ${tool}: ${String(stderr).trim()}`);
  }
}
