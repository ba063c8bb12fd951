/** Tells the operator of a test cluster that its queue is not sent. */
import { fallback } from '../../../../runtime/base/errors.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import { whoami } from '../../endpoints/whoami.ts';

export async function noteIfTestCluster(cli: Cli): Promise<void> {
  if (cli.isJson) return;

  // The command has done its work, and must not fail over a note.
  const identity = await cli.node.call(whoami, {}).catch(fallback(null));
  if (identity?.isRehearsal !== true) return;

  cli.note('This is a test cluster. An entry is never sent, unless all its recipients are in rehearsal.recipients.');
}
