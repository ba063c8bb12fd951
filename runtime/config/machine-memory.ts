/**
 * Finds the memory that this process may use: that of the machine, or the lowest limit of its cgroup and the parents.
 * `process.constrainedMemory()` ignores parents, such as a systemd slice or a Kubernetes pod.
 */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

const root = '/sys/fs/cgroup';

export const machineMemoryBytes = (): number => Math.min(totalmem(), cgroupLimitBytes(readOrEmpty));

/** Returns the resident memory without the mapped store, whose pages the kernel can drop. It is 0 outside Linux. */
export const processMemoryBytes = (): number =>
  1024 * Number(/^RssAnon:\s*(\d+)/m.exec(readOrEmpty('/proc/self/status'))?.[1] ?? 0);

/** Returns Infinity if there is no limit. See cgroups(7). */
export function cgroupLimitBytes(read: (path: string) => string): number {
  const files: string[] = [];
  for (const [, controllers = '', group = ''] of read('/proc/self/cgroup').matchAll(/^\d+:([^:\n]*):(.*)$/gm)) {
    let path = '';
    // The root counts too, because a container has its own group mounted there.
    for (const part of group.split('/')) {
      path += `${part}/`;
      if (controllers === '') files.push(`${root}${path}memory.max`, `${root}${path}memory.high`);
      else if (controllers.split(',').includes('memory')) files.push(`${root}/memory${path}memory.limit_in_bytes`);
    }
  }
  return Math.min(...files.map((file) => Number(read(file))).filter((bytes) => bytes > 0));
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
