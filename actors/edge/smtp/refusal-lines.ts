/**
 * Reports refused SMTP mail as mail events.
 *
 * A line never has a command as the client sent it, only addresses that are well-formed. So a password or a message that a confused
 * client sends in place of a command is not logged.
 */
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { withTraceId } from '../../../runtime/observe/tracing/traceparent.ts';
import type { MailEventFields } from '../../operations/mail-log/fields.ts';
import type { Dialogue, Edge, ListenerRole } from './dialogue.ts';
import { reversePathOf } from './envelope-address.ts';
import { parsePathArgument } from './parameters.ts';
import { type Reply, replies } from './replies.ts';

/** A MAIL, RCPT or DATA command that awaits its reply. */
export interface MailCommand {
  readonly name: string;
  readonly argument: string;
  /** As it was before the command, because DATA clears it. */
  readonly transaction: Dialogue['transaction'];
}

export const isMailCommand = (name: string): boolean => name === 'MAIL' || name === 'RCPT' || name === 'DATA';

const protocols: Readonly<Record<ListenerRole, string>> = { mx: 'smtp', submission: 'submission', local: 'sendmail' };

export function logRefusedCommand(
  dialogue: Dialogue,
  { name, argument, transaction }: MailCommand,
  reply: Reply,
): void {
  // A client that pipelines sends RCPT and DATA behind a command whose refusal has been logged.
  if (name !== 'MAIL' && transaction === null) return;
  if (reply === replies.overloaded && !dialogue.edge.overload.takeLogLine()) return;
  const recipients = transaction?.recipients.map(({ given }) => given) ?? [];
  if (name === 'DATA' && recipients.length === 0) return;
  const { edge, role, clientAddress } = dialogue;
  const fields: MailEventFields = {
    mailId: timeOrderedId(edge.clock.nowMs(), edge.random),
    from: name === 'MAIL' ? addressIn(dialogue, 'FROM:', argument) : transaction?.reversePath,
    phase: name,
    helo: dialogue.heloName,
    account: dialogue.account?.facts.address,
    trace: dialogue.trace,
    ...reply.logged,
  };
  const addresses = name === 'DATA' ? recipients : [name === 'RCPT' ? addressIn(dialogue, 'TO:', argument) : null];
  const traced = withTraceId(fields, dialogue.tracing?.span);
  for (const to of addresses) logRefusal(edge, role, clientAddress, reply, { ...traced, to });
}

export function logRefusedConnection(edge: Edge, role: ListenerRole, clientAddress: string, reply: Reply): void {
  const mailId = timeOrderedId(edge.clock.nowMs(), edge.random);
  logRefusal(edge, role, clientAddress, reply, { mailId, phase: 'connect' });
}

function logRefusal(edge: Edge, role: ListenerRole, address: string, reply: Reply, fields: MailEventFields): void {
  const { code, enhanced, lines } = reply;
  const client = role === 'local' ? null : address.replace(/^::ffff:(?=\d+\.)/i, '');
  edge.mailEvents({
    event: 'refused',
    atMs: edge.clock.nowMs(),
    fields: { protocol: protocols[role], client, isTemporary: code < 500, code, enhanced, reply: lines[0], ...fields },
  });
}

/** Returns '' for the null path, and null for text that is not an address. Only local programs name a user without a domain. */
function addressIn(dialogue: Dialogue, keyword: 'FROM:' | 'TO:', argument: string): string | null {
  const path = parsePathArgument(keyword, argument)?.path;
  if (path === undefined) return null;
  if (path === '' || path.includes('@')) return reversePathOf(dialogue, path);
  return dialogue.role === 'local' ? (dialogue.transaction?.localNames?.qualify(path) ?? null) : null;
}
