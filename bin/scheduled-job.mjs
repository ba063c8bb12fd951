/**
 * The launcher of a command that a node runs as a child process. The node keeps standard input open, so its end means that the node
 * was killed. The command must then stop, or it would keep the lock of the backup target from the node that takes over.
 */
const killAfterMs = 2_000;

process.stdin.on('close', () => {
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), killAfterMs).unref();
  process.kill(process.pid, 'SIGTERM');
});
process.stdin.resume().unref();

await import('./ringpost.mjs');
