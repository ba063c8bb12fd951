/**
 * Ports that stay free while a node is down. They are below the kernel's ephemeral range, so no outgoing connection takes
 * one. They are reserved until this process exits, so parallel tests get different ones.
 */
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';

const range = 12_000;
const triesMax = 200;
const given = new Set<number>();

export async function steadyPort(): Promise<number> {
  const end = outgoingFrom();
  for (let tries = 0; tries < triesMax; tries++) {
    const port = randomInt(end - range, end);
    if (await take(port)) return port;
  }
  throw new Error(`Found no free port from ${end - range} to ${end} in ${triesMax} attempts.`);
}

/** For programs that listen on many ports at fixed distances. @returns what is to be added to each of `ports` */
export async function steadyOffset(ports: readonly number[]): Promise<number> {
  const end = outgoingFrom();
  for (let tries = 0; tries < triesMax; tries++) {
    const offset = randomInt(end - range - Math.min(...ports), end - Math.max(...ports));
    if (await takeAll(ports.map((port) => port + offset))) return offset;
  }
  throw new Error(`Found no set of ${ports.length} free ports below ${end} in ${triesMax} attempts.`);
}

async function takeAll(ports: readonly number[]): Promise<boolean> {
  for (const port of ports) if (!(await take(port))) return false;
  return true;
}

async function take(port: number): Promise<boolean> {
  if (given.has(port) || !(await isFree(port)) || !(await hold(port))) return false;
  given.add(port);
  return true;
}

function outgoingFrom(): number {
  try {
    return Number(readFileSync('/proc/sys/net/ipv4/ip_local_port_range', 'utf8').split(/\s/)[0]);
  } catch {
    // Not Linux: the range that IANA keeps for it begins later.
    return 32_768;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    // Taken, or not for us: another one will do.
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

/** At an address of this machine where no node listens. */
function hold(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().unref();
    // Not Linux: there is no such address, and nothing is held.
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'EADDRNOTAVAIL'));
    server.listen(port, '127.0.0.2', () => resolve(true));
  });
}
