/** Tells whether the process that holds a lock still runs, when it runs on this machine. */
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';

export interface ProcessIdentity {
  readonly host: string;
  readonly pid: number;
  /** Equal for processes that see the same process IDs. Containers can share a host name without that. */
  readonly pidSpace: string;
}

export interface LocalProcesses {
  readonly self: ProcessIdentity;
  /** True only if the process has certainly ended. */
  isGone(other: ProcessIdentity): boolean;
}

export function systemProcesses(): LocalProcesses {
  const self = { host: hostname(), pid: process.pid, pidSpace: pidSpace() };
  return {
    self,
    isGone: (other) => other.host === self.host && other.pidSpace === self.pidSpace && !isRunning(other.pid),
  };
}

function pidSpace(): string {
  try {
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()} ${readlinkSync('/proc/self/ns/pid')}`;
  } catch {
    // A system without /proc has no PID namespaces.
    return '';
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}
