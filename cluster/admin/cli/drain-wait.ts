/** The last steps of `ringpost drain`: waits for remote servers to confirm sent messages, and for clients to leave. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { DrainProgress } from '../../../runtime/lifecycle/drain-progress.ts';
import { drainStatus } from '../endpoints.ts';
import { lookMs } from './member-watch.ts';

/** Returns the number of messages that are still unconfirmed after the node's `shutdown.graceMs`. */
export async function waitForOutbound(cli: Cli): Promise<number> {
  const beganMs = cli.clock.monotonicMs();
  let { unconfirmed, graceMs } = await progressOf(cli);
  if (unconfirmed > 0 && !cli.isJson) {
    cli.note(`Waiting for remote servers to confirm ${formatPlural(unconfirmed, 'sent message')}.`);
  }
  while (unconfirmed > 0 && cli.clock.monotonicMs() - beganMs < graceMs) {
    await sleep(cli.clock, lookMs);
    ({ unconfirmed, graceMs } = await progressOf(cli));
  }
  return unconfirmed;
}

/** The node bounds the wait. */
export async function waitForClients(cli: Cli): Promise<void> {
  let { clients } = await progressOf(cli);
  if (clients === undefined || clients.isDone) return;
  if (!cli.isJson) cli.note('Waiting for clients to move to other nodes.');
  const progress = startProgress(cli.io, cli.clock, 'sessions closed', false);
  let most = 0;
  try {
    while (clients?.isDone === false) {
      most = Math.max(most, clients.imapSessions);
      if (most > 0 && !cli.isJson) progress.report(most - clients.imapSessions, 1 - clients.imapSessions / most);
      await sleep(cli.clock, lookMs);
      ({ clients } = await progressOf(cli));
    }
  } finally {
    progress.end();
  }
}

async function progressOf(cli: Cli): Promise<DrainProgress> {
  try {
    return await cli.node.call(drainStatus, {});
  } catch (error) {
    // The running node is older than this command, or its application has nothing to wait for.
    if (error instanceof OperationError && ['unknownCommand', 'unknownTopic'].includes(error.code))
      return { unconfirmed: 0, graceMs: 0 };
    throw error;
  }
}
