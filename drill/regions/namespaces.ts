/** Anonymous network namespaces. The kernel removes each with its last process, so an interrupted drill leaves none behind. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Namespace } from '../harness/tun-device.ts';

const marker = 'DRILL_IN_OWN_NAMESPACE';
const requirement = 'The region drill needs unshare and nsenter (util-linux), and root or user namespaces.';

export const isInOwnNamespace = (): boolean => process.env[marker] === '1';

/** Runs this command again in a new namespace, so that it cannot change the machine's routes. Returns its exit status. */
export async function rerunInOwnNamespace(): Promise<number> {
  const flags = process.getuid?.() === 0 ? '-n' : '-rn';
  const child = spawn('unshare', [flags, process.execPath, ...process.argv.slice(1)], {
    stdio: 'inherit',
    env: { ...process.env, [marker]: '1' },
  });
  process.once('exit', () => child.kill('SIGTERM'));
  try {
    const [status] = (await once(child, 'exit')) as [number | null];
    return status ?? 1;
  } catch (error) {
    process.stderr.write(`drill: ${(error as Error).message}. ${requirement}\n`);
    return 1;
  }
}

export interface OpenNamespace extends Namespace {
  close(): void;
}

/** A `cat` keeps the namespace open. It ends when its input closes, even if this process is killed. */
export function openNamespace(): Promise<OpenNamespace> {
  return new Promise((resolve, reject) => {
    const holder = spawn('unshare', ['-n', 'sh', '-c', 'echo && exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
    holder.once('error', reject);
    holder.once('exit', () => reject(new Error(`Cannot create a network namespace. ${requirement}`)));
    holder.stdout.once('data', () => {
      const pid = holder.pid!;
      resolve({ pid, enter: ['nsenter', `--net=/proc/${pid}/ns/net`], close: () => void holder.stdin.end() });
    });
  });
}
