/**
 * Creates a Unix socket that only its owner can connect to, with no window between `bind` and `chmod`.
 *
 * The socket is created in a directory of mode 0700, restricted, and then renamed over any socket left by a crash. `umask` is
 * not an option, because a worker thread cannot set it.
 */
import { promises as files } from 'node:fs';
import type { Server } from 'node:http';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { refused } from '../base/errors.ts';
import { randomText } from '../base/ids.ts';
import type { Random } from '../base/random.ts';
import { withSocketAddress } from './admin-socket.ts';

/**
 * @returns what removes the socket's name once the server is closed
 * @throws {OperationError} `alreadyRunning`, `socketPathTooLong`
 */
export async function listenPrivately(server: Server, path: string, random: Random): Promise<() => Promise<void>> {
  if (await answers(path)) {
    throw refused('alreadyRunning', {
      problem: `A node is already running in ${dirname(path)}.`,
      fix: 'stop it first, or choose another directory with --data.',
    });
  }
  const name = randomText(random, 7);
  const nursery = join(dirname(path), `.admin-${name}`);
  await files.mkdir(nursery, { mode: 0o700 });
  try {
    // Closing the server unlinks its address, which may by then lead to another directory. No file there has this name.
    const birthplace = join(nursery, name);
    await listen(server, birthplace);
    await files.chmod(birthplace, 0o600);
    await files.rename(birthplace, path);
  } catch (error) {
    server.close();
    throw error;
  } finally {
    await files.rm(nursery, { recursive: true, force: true });
  }
  return () => files.rm(path, { force: true });
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.once('listening', () => {
      server.off('error', reject);
      resolve();
    });
    // Without `exclusive`, a worker of node:cluster would leave the bind to its primary.
    withSocketAddress(path, (address) => server.listen({ path: address, exclusive: true }));
  });
}

/** True when somebody listens there. A socket file that a crash left refuses. */
function answers(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = withSocketAddress(path, (address) => connect(address));
    const settle = (isThere: boolean): void => {
      probe.destroy();
      resolve(isThere);
    };
    probe.once('connect', () => settle(true));
    probe.once('error', () => settle(false));
  });
}
