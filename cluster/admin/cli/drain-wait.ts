/** The last step of `ringpost drain`: waits until remote servers have confirmed the messages that this node has sent. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { DrainProgress } from '../../../runtime/lifecycle/drain-progress.ts';
import { drainStatus } from '../endpoints.ts';
import { lookMs, pause } from './member-watch.ts';

/** Returns the number of messages that are still unconfirmed after the node's `shutdown.graceMs`. */
export async function waitForOutbound(cli: Cli): Promise<number> {
  const beganMs = cli.clock.monotonicMs();
  let { unconfirmed, graceMs } = await progressOf(cli);
  if (unconfirmed > 0 && !cli.isJson) {
    cli.note(`Waiting for remote servers to confirm ${formatPlural(unconfirmed, 'sent message')}.`);
  }
  while (unconfirmed > 0 && cli.clock.monotonicMs() - beganMs < graceMs) {
    await pause(cli, lookMs);
    ({ unconfirmed, graceMs } = await progressOf(cli));
  }
  return unconfirmed;
}

async function progressOf(cli: Cli): Promise<DrainProgress> {
  try {
    return await cli.node.call(drainStatus, {});
  } catch (error) {
    // During an upgrade, the running node is older than this command.
    if (error instanceof OperationError && error.code === 'unknownCommand') return { unconfirmed: 0, graceMs: 0 };
    throw error;
  }
}
