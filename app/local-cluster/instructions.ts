/** What `npm run cluster` prints once the three nodes serve, and when one of them is gone. */
import type { TrialNode } from './layout.ts';
import { trialAddress, type TrialFacts } from './trial.ts';

export interface RunningNode extends TrialNode {
  readonly pid: number;
}

/** A clone is not on the PATH. */
const program = 'npx ringpost';

export function instructions(nodes: readonly RunningNode[], facts: TrialFacts): string {
  const { status, password, leader, webmailUrl } = facts;
  const [first, ...others] = nodes as readonly [RunningNode, ...RunningNode[]];
  const led = nodes.find(({ id }) => id === leader);
  // Killing the first one would take away the node that the commands below ask.
  const victim = others.find(({ id }) => id === leader) ?? others[0] ?? first;
  const reader = others.find(({ id }) => id !== victim.id) ?? first;
  return [
    'Three nodes are running. A message is acknowledged only after at least two of them have written it to disk.',
    ...nodes.map((node) => `  ${nodeLine(node, status.nodes.find(({ id }) => id === node.id)?.leads ?? 0)}`),
    `The mailbox of ${trialAddress} is led by ${led?.id ?? 'no node at the moment'}.`,
    password === null
      ? `Its password is unchanged. To set a new one: ${program} account passwd ${trialAddress} --data ${first.dataDirectory}`
      : `Its password (shown only once): ${password}`,
    '',
    ...(webmailUrl === null
      ? []
      : ['Open its webmail. This link signs in once, within 15 minutes:', `  ${webmailUrl}`]),
    'Send it a message through any node:',
    `  swaks --server 127.0.0.1:${first.smtpPort} --to ${trialAddress}`,
    'Send from it through any node (AUTH, STARTTLS):',
    `  swaks --server 127.0.0.1:${first.submissionPort} --tls --auth-user ${trialAddress} --from ${trialAddress} --to ${trialAddress}`,
    'Read it over IMAP through any node (STARTTLS):',
    `  curl -k --ssl-reqd --user ${trialAddress} 'imap://127.0.0.1:${reader.imapPort}/INBOX;MAILINDEX=1'`,
    'List its messages on another node:',
    `  ${program} mailbox list ${trialAddress} --data ${reader.dataDirectory}`,
    'Watch the cluster:',
    `  ${program} cluster watch --data ${first.dataDirectory}`,
    'Or get a link to the web console:',
    `  ${program} sign-in-link --data ${first.dataDirectory}`,
    `To see a failover, kill ${victim.id}${victim.id === leader ? ', which leads that mailbox' : ''}, then send and read again:`,
    `  kill -9 ${victim.pid}`,
    'Restart it:',
    `  ${program} start --data ${victim.dataDirectory}`,
    '',
    'Press Ctrl-C to stop all nodes.',
  ].join('\n');
}

function nodeLine(node: RunningNode, leads: number): string {
  const ports = `SMTP ${node.smtpPort}  submission ${node.submissionPort}  IMAP ${node.imapPort}  HTTP ${node.httpPort}  mesh ${node.meshPort}`;
  return `${node.id}  process ${node.pid}  ${ports}  leads ${leads}  log ${node.logPath}`;
}

export function goneText(node: RunningNode, how: string, left: number): string {
  const others =
    left === 0 ? 'No nodes are running.' : `${left} ${left === 1 ? 'node is' : 'nodes are'} still running.`;
  return `${node.id} (process ${node.pid}) ${how}. ${others} Restart it with: ${program} start --data ${node.dataDirectory}`;
}
