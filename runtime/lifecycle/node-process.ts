/** The process of a node: its log, its run from start to shutdown, its restart in place, and its exit on a fatal error. */
import { flushCompileCache } from 'node:module';
import { systemClock } from '../base/clock.ts';
import type { CliIo } from '../cli/io.ts';
import type { LoadedConfig } from '../config/load.ts';
import type { RuntimeConfig } from '../node/config.ts';
import { type Logger, openLogger } from '../observe/logger.ts';
import type { ShutdownRequest } from './shutdown-request.ts';
import { signalled } from './signals.ts';

export interface ManagedNode {
  readonly node: { start(): Promise<void>; stop(): Promise<void> };
  readonly shutdown: ShutdownRequest;
  /** Called when a stop is requested, and awaited before the node stops. Never rejects. */
  readonly beforeStop: () => Promise<void>;
  /** Called after the node has stopped or has failed to start. */
  readonly afterStop: () => void;
}

export interface NodeRun extends ManagedNode {
  readonly log: Logger;
  /** Called last, so that the lines of the shutdown are stored. Never rejects. */
  readonly closeLogs?: () => Promise<void>;
  readonly io: Pick<CliIo, 'err'>;
  /** Called once the node is ready. */
  readonly ready: () => Promise<void>;
}

export function openNodeLog({ config, warnings }: LoadedConfig<RuntimeConfig>): Logger {
  const log = openLogger({ node: config.node.id, level: config.log.level });
  for (const warning of warnings) log.warn({}, warning);
  // A node must survive a closed terminal, and a full disk under its output.
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error').on('error', () => undefined);
  }
  return log;
}

/** Starts the node, and settles after a signal or a shutdown request has stopped it. @throws when it cannot start */
export async function runUntilStopped({
  node,
  shutdown,
  beforeStop,
  afterStop,
  log,
  closeLogs,
  io,
  ready,
}: NodeRun): Promise<void> {
  let isStopRequested = false;
  const stopped = Promise.race([signalled(log, systemClock), shutdown.requested]).then(async () => {
    isStopRequested = true;
    await beforeStop();
    await node.stop();
  });
  try {
    await node.start();
    await ready();
    // Otherwise a node that is killed would compile its code again at the next start.
    flushCompileCache();
    await stopped;
  } catch (error) {
    // A start that was interrupted by a stop request is not a failure.
    if (!isStopRequested) throw error;
    await stopped;
  } finally {
    afterStop();
    await closeLogs?.();
    log.flush();
  }
  if (shutdown.isRestart) restartProcess(io);
}

/** Replaces the process image and keeps the process id, so that a service manager sees no exit. */
function restartProcess(io: NodeRun['io']): void {
  const { execPath, execArgv, argv, env } = process;
  if (process.execve !== undefined) process.execve(execPath, [execPath, ...execArgv, ...argv.slice(1)], env);
  io.err('ringpost: This node must restart, but cannot restart itself on this platform. Start it again.\n');
}

/** A broken invariant or a failed fsync stops the node. Acknowledged writes are on disk, and the next start continues from them. */
export function exitOnFatalError(log: Logger, error: unknown): void {
  log.fatal({ err: error }, 'stopping immediately to avoid running with bad state');
  log.flush();
  process.exit(1);
}
