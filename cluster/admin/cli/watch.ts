/** `ringpost cluster watch`: redraws the status every second. It keeps polling while the node is down; any other error ends it. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import type { ClusterReport } from '../status/report.ts';
import { statusJson, statusScreen } from '../status/screens.ts';

const everyMs = 1_000;
/** Home, and clear from there: the screen does not scroll away. It is bytes, because text is escaped. */
const redraw = Buffer.from('\x1b[H\x1b[2J');
/** The errors of a node that is stopping, starting or down. A remote node also cannot check a token without a quorum. */
export const awayCodes: ReadonlySet<string> = new Set([
  'notRunning',
  'nodeWentAway',
  'nodeUnreachable',
  'accessUnavailable',
]);

export async function watch(cli: Cli, read: () => Promise<ClusterReport>, times: number): Promise<void> {
  for (let time = 1; time <= times; time++) {
    const text = await frame(cli, read);
    if (cli.io.isErrTerminal && !cli.isJson) await cli.io.out(redraw);
    await cli.io.out(text);
    if (time < times) await sleep(cli.clock, everyMs);
  }
}

async function frame(cli: Cli, read: () => Promise<ClusterReport>): Promise<string> {
  try {
    const report = await read();
    return cli.isJson ? `${JSON.stringify(statusJson(report))}\n` : `${cli.advice(statusScreen(report))}\n`;
  } catch (error) {
    // The next second it may be there again.
    if (!(error instanceof OperationError) || !awayCodes.has(error.code)) throw error;
    return cli.isJson ? `${JSON.stringify({ error: error.data })}\n` : `! ${cli.advice(error.message)}\n`;
  }
}
