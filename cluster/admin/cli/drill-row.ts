/**
 * `ringpost drill`: breaks a sandbox cluster of this very program under load, and counts what became of the mail.
 *
 * Leaves to others: the drill, a program of its own (`test/drill/`), which a package carries for this.
 */
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import type { Input } from '../../../runtime/cli/input.ts';
import { drillFailed } from './codes.ts';

/** Runs the drill's program on this terminal. @returns its exit status */
export type StartDrill = (words: readonly string[]) => Promise<number>;

const valued = ['nodes', 'minutes', 'seed', 'faults'] as const;
const flags = ['in-only', 'keep', 'json'] as const;
const nodesDefault = '3';

export function drillRow(start: StartDrill): CliRow {
  return {
    name: 'drill',
    permission: 'node.run',
    summary: 'Break a sandbox cluster under load, and count what is lost',
    details:
      'Starts nodes of its own on this machine, in a directory that is gone afterwards, and touches no other: sends mail in ' +
      'and out through all of them while nodes are killed, stopped and cut off, never more than a minority at a time. Then ' +
      'it prints accepted, found, lost, doubled, in doubt, and the seconds from a fault to the next 250. Exit status 0: ' +
      'nothing was lost or doubled. With --json: {accepted, found, lost, doubled, inDoubt, refused, faults, failover {p50, ' +
      'p99, max}}.',
    options: [
      { flags: '--nodes <n>', summary: `nodes, three or more (${nodesDefault})` },
      { flags: '--minutes <m>', summary: 'how long things break; each kind comes at least once (2)' },
      { flags: '--seed <n>', summary: 'draws the same mails and faults again (by chance; it is printed)' },
      { flags: '--faults <list>', summary: 'only these, e.g. kill,partition (all)' },
      { flags: '--in-only', summary: 'no mail for other servers' },
      { flags: '--keep', summary: 'keep data, logs and a timeline of the faults' },
      { flags: '--json', summary: 'print JSON for scripts' },
    ],
    examples: ['ringpost drill --minutes 10', 'ringpost drill --faults kill --json'],
    needs: 'nothing',
    async run(_cli, input) {
      const status = await start(wordsOf(input));
      if (status !== 0) throw drillFailed();
    },
  };
}

function wordsOf(input: Input): string[] {
  const words: string[] = [];
  for (const name of valued) {
    const value = input.option(name) ?? (name === 'nodes' ? nodesDefault : null);
    if (value !== null) words.push(`--${name}`, value);
  }
  return [...words, ...flags.filter((name) => input.flag(name)).map((name) => `--${name}`)];
}
