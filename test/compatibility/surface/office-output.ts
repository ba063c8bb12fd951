/** The `--json` output of the commands for groups, rules, held mail, retention and the life cycle of an account. */
import { join } from 'node:path';
import { addAccount } from '../../../drill/harness/process-mailboxes.ts';
import { RingpostNode } from '../../../drill/harness/process-node.ts';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { messageOf, sendBySmtp } from '../site.ts';
import { JsonRecorder } from './json-output.ts';

const ann = 'ann@example.org';
const gus = 'gus@example.org';
const board = 'board@example.org';

/** Sends two messages that are held, then releases one and rejects the other. */
async function recordHeld(cli: JsonRecorder, node: RingpostNode, word: string, to: string): Promise<void> {
  for (const number of [1, 2])
    await sendBySmtp({ id: 'n1', smtpPort: node.smtpPort }, [to], messageOf(`${word}-${number}`));
  await cli.waitFor<unknown[]>(`${word} list`, (held) => held.length === 2);

  const [first, second] = await cli.run<{ id: string }[]>(`${word} list --subjects`);
  await cli.run(`${word} show ${first!.id}`);
  await cli.run(`${word} release ${first!.id}`);
  await cli.run(`${word} reject ${second!.id}`);
}

async function recordGroups(cli: JsonRecorder, node: RingpostNode): Promise<void> {
  await cli.run(`group create ${board} --owner ${ann} --posting owners`);
  await cli.run(`group set ${board} --others moderate`);
  await cli.run(`group add-member ${board} ${ann}`);
  await cli.run(`group import ${board} -`, [], `${gus}\n`);
  for (const line of ['list', `show ${board}`, `members ${board}`, `remove-member ${board} ${gus}`])
    await cli.run(`group ${line}`);
  await recordHeld(cli, node, 'held', board);
  await cli.run('group create old@example.org');
  await cli.run('group remove old@example.org');
}

async function recordRules(cli: JsonRecorder, node: RingpostNode): Promise<void> {
  await cli.run(`rule add suspect --to ${gus} --quarantine --mode report`);
  await cli.run('rule set suspect --mode enforce');
  await cli.run('rule list');
  await cli.run(`rule test - --to ${gus}`, [], messageOf('test').toString());
  await recordHeld(cli, node, 'quarantine', gus);
  await cli.run('rule remove suspect');

  for (const word of ['block', 'allow']) {
    await cli.run(`${word} import -`, [], `${word}@example.net\n`);
    for (const line of ['add news@example.net --note news', 'list', 'remove news@example.net'])
      await cli.run(`${word} ${line}`);
  }
}

/** Uses a node of its own, so that its mail does not change the output of the other commands. */
export async function officeNames(scratch: string): Promise<string[]> {
  const cli = new JsonRecorder(join(scratch, 'office'));
  const sets = [`dns.servers=127.0.0.1:${await steadyPort()}`];
  const node = await RingpostNode.quickstart(ann, { dataDir: cli.dataDir, sets });
  try {
    await addAccount(node, gus);
    await recordGroups(cli, node);
    await recordRules(cli, node);

    await cli.waitFor<unknown[]>(`mailbox list ${gus}`, (messages) => messages.length > 0);
    await cli.run(`ediscovery export --account ${gus}`, [join(scratch, 'case')]);
    for (const line of [
      `mailbox search ${gus} quarantine`,
      `ediscovery search quarantine --account ${gus}`,
      'retention set trash --delete-after 30d --yes',
      'retention list',
      'retention remove trash --yes',
      `legal-hold add ${gus} --note case`,
      'legal-hold list',
      `legal-hold remove ${gus} --yes`,
      'impact list',
      'impact dismiss --all',
      'directory status',
      'directory confirm',
      'directory dismiss',
      `account show ${gus}`,
      `account secure ${gus} --yes`,
      `account offboard ${gus} --hand-to ${ann} --yes`,
    ])
      await cli.run(line);
    return cli.names;
  } finally {
    await node.kill();
  }
}
