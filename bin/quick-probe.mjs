/**
 * Answers `ringpost health --data DIR` for a ready node without loading the commands, which costs a probe most of its CPU time.
 * The full command (`runtime/admin/health.ts`) handles all other options, and explains every other outcome.
 */
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

const timeoutMs = 2_000;

/**
 * @param {readonly string[]} words the arguments after `health`
 * @returns {Promise<boolean>} false if the full command must run
 */
export async function isKnownReady(words) {
  const [flag, directory, ...rest] = words.filter((word) => word !== '--live' && word !== '--ignore-space');
  if (flag !== '--data' || directory === undefined || rest.length > 0) return false;

  // An `import` reads every export, and reading `WebSocket` loads undici.
  const { request } = process.getBuiltinModule('node:http');
  const options = { socketPath: join(directory, 'admin.sock'), method: 'POST', path: '/admin/health', agent: false };
  try {
    const response = await new Promise((resolve, reject) => {
      const call = request(options, resolve).on('error', reject);
      call.setTimeout(timeoutMs, () => call.destroy());
      call.end(JSON.stringify({ ignoresSpace: words.includes('--ignore-space') }));
    });
    return JSON.parse(await text(response)).reasons?.length === 0;
  } catch {
    // The full command reports the cause.
    return false;
  }
}
