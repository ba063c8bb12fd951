/** The accounts of the backup drill, and what its mail clients do before and after the restore. */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { Sender, SendRecords } from '../cluster/sending.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { isSettled, listMailbox, nodeStatus, testPassword } from '../harness/process-mailboxes.ts';
import { formatAnswer } from '../harness/smtp-answers.ts';
import type { SmtpClient } from '../harness/smtp-client.ts';
import { until } from '../harness/wait.ts';
import type { Listing } from './verdict.ts';

export const domain = 'drill.example';
export const remoteDomain = 'far.example';
export const accounts: readonly string[] = Array.from({ length: 6 }, (_, index) => `user${index}@${domain}`);
export const sender = `out@${domain}`;

const silenceMsMax = 60_000;

export async function listMailboxes({ life }: ClusterNode): Promise<Listing> {
  const listed = accounts.map(async (address) => [address, await listMailbox(life, address)] as const);
  return new Map(await Promise.all(listed));
}

export async function untilDelivered(nodes: readonly ClusterNode[]): Promise<void> {
  const isDone = async (): Promise<boolean> =>
    (await Promise.all(nodes.map(({ life }) => nodeStatus(life)))).every(isSettled);
  await until('every accepted message is in its mailboxes', isDone, silenceMsMax, 200);
}

/** Logs in with the password, selects INBOX, and runs the commands. Returns the UIDVALIDITY. @throws {Error} if one fails */
export async function imapSession(node: ClusterNode, address: string, commands: readonly string[]): Promise<number> {
  const lines = [`LOGIN ${address} "${testPassword}"`, 'SELECT INBOX', ...commands, 'LOGOUT'];
  const socket = connect({ host: '127.0.0.1', port: node.portOf('imap'), timeout: silenceMsMax });
  socket.once('timeout', () => socket.destroy(new Error(`IMAP on ${node.id} did not answer.`)));
  socket.write(lines.map((line, index) => `a${index} ${line}\r\n`).join(''));
  const replies = await text(socket);
  if (!lines.every((_, index) => replies.includes(`\r\na${index} OK`))) throw new Error(`IMAP failed:\n${replies}`);
  return Number(/\[UIDVALIDITY (\d+)]/.exec(replies)?.[1]);
}

/** Submits one message for each recipient. @throws {Error} if the login or a message is refused */
export async function submit(node: ClusterNode, secret: string, recipients: readonly string[]): Promise<void> {
  const login = (client: SmtpClient) =>
    client.ask(`AUTH PLAIN ${Buffer.from(`\0${sender}\0${secret}`).toString('base64')}`);
  const endpoint = { node: node.id, port: node.submissionPort };
  const session = await Sender.greet(endpoint, { silenceMsMax, login, onAccepted: () => undefined });
  if (!(session instanceof Sender)) throw new Error(`${node.id} refused the login: ${formatAnswer(session)}`);
  for (const [number, to] of recipients.entries()) {
    const messageId = `<to-${to}>`;
    const bytes = Buffer.from(`From: <${sender}>\r\nTo: <${to}>\r\nMessage-ID: ${messageId}\r\n\r\nHello\r\n`);
    const mail = { number, messageId, mailboxOf: new Map([[to, to]]), from: sender, to: [to], bytes };
    const { outcome, told } = await session.send(mail, new SendRecords());
    if (outcome !== 'accepted') throw new Error(`${node.id} refused the message to ${to}: ${told}`);
  }
  session.client.hangUp();
}
