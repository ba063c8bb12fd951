/** Sends one test message through this node's SMTP listener, reads it back from the store, and deletes it with its mailbox. */
import { hash } from 'node:crypto';
import { connect, isIPv6, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Clock } from '../../../runtime/base/clock.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { proxyMatcher } from '../../../runtime/config/listeners.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { transact } from '../../delivery/courier/direct-mail.ts';
import { extensionsOf } from '../../delivery/courier/extensions.ts';
import { courierLimits } from '../../delivery/courier/limits.ts';
import { isPositive, type Reply } from '../../delivery/courier/reply.ts';
import { Session } from '../../delivery/courier/session.ts';
import { canaryAddress, canaryMailboxId } from '../../mail/canary.ts';
import { mailboxes, messagesBehind } from '../../user-data/mailbox/protocol.ts';
import { canaryFailed } from './codes.ts';

export interface CanaryListener {
  readonly host: string;
  readonly port: number;
  readonly tls: string;
  /** Addresses and networks that must send a PROXY header. */
  readonly proxiesTrusted?: readonly string[];
}

export interface Probe {
  readonly core: CoreApi;
  readonly clock: Clock;
  readonly random: Random;
  readonly hostname: string;
  readonly listener: CanaryListener;
  /** Distinguishes the nodes, and cannot be guessed from outside. */
  readonly seed: string;
  readonly round: number;
  readonly signal: AbortSignal;
}

/** Each name is likely on another shard. The names repeat, so a mailbox that a crash left behind is deleted later. */
const namesPerNode = 16;
const options = { principal: { kind: 'node', id: 'canary' }, timeoutMs: 10_000 } as const;

/** @throws {OperationError} `canaryFailed`, or the refusal of a command */
export async function probeCanary(probe: Probe): Promise<void> {
  const { core, random, hostname, seed, round } = probe;
  const name = hash('sha256', `${seed} ${round % namesPerNode}`).slice(0, 32);
  const mailboxId = canaryMailboxId(name);
  const mailbox = mailboxes.ref(mailboxId);
  const id = randomText(random, 20);
  const bytes = Buffer.from(
    `From: <canary@${hostname}>\r\nMessage-ID: <${id}@${hostname}>\r\nSubject: Canary\r\n\r\n${id}\r\n`,
  );
  await core.ask(mailbox, { kind: 'create', accountId: mailboxId, quotaBytes: 1024 * 1024 }, options);
  try {
    const reply = await send(probe, canaryAddress(name), bytes);
    if (!isPositive(reply)) throw canaryFailed(`SMTP: ${reply.code === 0 ? '' : `${reply.code} `}${reply.text}`);
    const inbox = (await core.query(mailbox, { kind: 'folders' }, options)).find((folder) => folder.name === 'INBOX');
    const page = inbox && (await core.query(mailbox, messagesBehind(inbox.folderId, inbox.uidNext - 2, 1), options));
    const stored = page?.messages[0];
    if (stored === undefined) throw canaryFailed('the message was accepted, but is not in its mailbox');
    if (!bytes.equals(await core.readBody(stored.body.hash))) throw canaryFailed('the stored message differs');
  } finally {
    // Unlike an expunge, this keeps nothing for `mailbox.keepDeleted`.
    await core.ask(mailbox, { kind: 'purge' }, options);
  }
}

async function send({ listener, hostname, clock, signal }: Probe, to: string, bytes: Uint8Array): Promise<Reply> {
  const session = new Session({
    socket: open(listener, signal),
    host: listener.host,
    serverName: '',
    extensions: extensionsOf(''),
    tls: { policy: 'none', outcome: 'none' },
    source: null,
    clock,
    limits: courierLimits,
  });
  let reply = await session.expect(courierLimits.commandMsMax);
  if (isPositive(reply)) reply = await session.command(`EHLO ${hostname}`);
  if (isPositive(reply)) return await transact(session, { from: '', to, bytes });
  session.quit();
  return reply;
}

/** Connects from loopback, because the listener knows the canary's address only there, and does not inspect such clients. */
function open({ host, port, tls, proxiesTrusted = [] }: CanaryListener, signal: AbortSignal): Socket {
  // A listener on `::` accepts IPv4 too, and containers often lack `::1`.
  const address = host === '::' || host === '0.0.0.0' ? '127.0.0.1' : host;
  const loopback = isIPv6(address) ? '::1' : '127.0.0.1';
  const socket = connect({ host: address, port, localAddress: loopback, signal });
  if (proxyMatcher(proxiesTrusted)(loopback)) {
    socket.write(`PROXY TCP${isIPv6(address) ? 6 : 4} ${loopback} ${address} 1 ${port}\r\n`);
  }
  // The connection does not leave the machine, and the Certificate alert checks the certificate.
  return tls === 'implicit' ? connectTls({ socket, rejectUnauthorized: false }) : socket;
}
