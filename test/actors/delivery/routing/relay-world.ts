/** The real actors and an SMTP listener, with example.org as a relay domain whose relay host is a scripted server. */
import type { TestContext } from 'node:test';
import { deliveryDomains } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { startSmtpEdge } from '../../../../actors/edge/smtp/server.ts';
import { expectReply, formatAnswer } from '../../../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../../../drill/harness/smtp-client.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { type Behaviour, startRemote } from '../../../support/courier-remote.ts';
import { LoopClock } from '../../../support/fake-clock.ts';
import { atEnd } from '../../../support/process-place.ts';
import { adminWorld } from '../../admin/admin-world.ts';

export const principal = { kind: 'node', id: 'test' } as const;

interface Sender {
  readonly helo?: string;
  readonly from?: string;
}

export async function relayWorld(t: TestContext, ...domainOptions: readonly string[]) {
  const admin = await adminWorld();
  atEnd(t, () => admin.stop());
  /** What a test may change while it runs. `ageMs` is added to the age of every stored confirmation. */
  const state = { users: new Set(['old', 'olga']), rcpt: null as Behaviour | null, ageMs: 0 };
  const remote = await startRemote({
    RCPT(socket, line) {
      const { rcpt, users } = state;
      if (typeof rcpt === 'function') return rcpt(socket, line);
      const isKnown = users.has(/<([^+@]*)/.exec(line)?.[1] ?? '');
      socket.write(`${rcpt ?? (isKnown ? '250 2.1.5 Ok' : '550 5.1.1 User unknown')}\r\n`);
    },
  });
  atEnd(t, () => remote.stop());
  const relayHost = `127.0.0.1:${remote.port}`;
  await admin.json(['domain', 'add', 'example.org', '--relay-to', relayHost, ...domainOptions]);
  const clock = new LoopClock();
  const warnings: string[] = [];
  const note = (_: object, text: string): void => void warnings.push(text);
  const clients: SmtpClient[] = [];
  const startEdge = async (): Promise<number> => {
    const edge = await startSmtpEdge({
      core: withAgedConfirmations(admin.context.core, state),
      listeners: [{ host: '127.0.0.1', port: 0, tls: 'none' }],
      hostname: 'mx.example',
      tls: null,
      clock,
      random: systemRandom,
      log: { debug() {}, info() {}, warn: note, error: note },
    });
    atEnd(t, async () => {
      for (const client of clients) client.hangUp();
      const stopped = edge.stop(0);
      clock.advance(1);
      await stopped;
    });
    return edge.addresses[0]?.port ?? 0;
  };
  let port = await startEdge();
  const open = async ({ helo, from = 'sender@remote.example' }: Sender = {}): Promise<SmtpClient> => {
    const client = new SmtpClient({ port });
    clients.push(client);
    expectReply(await client.hello(helo), 250);
    expectReply(await client.ask(`MAIL FROM:<${from}>`), 250);
    return client;
  };
  /** Sends commands in a new transaction. Returns the codes of the last reply, such as `550 5.1.1`. */
  const say = async (lines: readonly string[], sender?: Sender): Promise<string> => {
    const client = await open(sender);
    let last = '';
    for (const line of lines) last = formatAnswer(await client.ask(line));
    await client.quit();
    return last.slice(0, 9);
  };
  return {
    admin,
    remote,
    relayHost,
    state,
    clock,
    warnings,
    open,
    /** Runs a command, and lets the listener's address cache expire. */
    async run(line: string, input?: string) {
      const answer = await admin.json(line.split(' '), input);
      clock.advance(1_000);
      return answer;
    },
    rcpt: (address: string, sender?: Sender) => say([`RCPT TO:<${address}>`], sender),
    send: (address: string, header = '') =>
      say([`RCPT TO:<${address}>`, 'DATA', `${header}Subject: hi\r\n\r\nhi\r\n.`]),
    /** Continues with a listener that has cached nothing, as on another node or after a restart. */
    async restartEdge() {
      port = await startEdge();
    },
    callouts: (address: string): number => remote.lines.filter((line) => line === `RCPT TO:<${address}>`).length,
    async queued(): Promise<string[]> {
      const page = { kind: 'items', after: null, limit: 100 } as const;
      const { items } = await admin.context.core.query(deliveryDomains.ref('example.org'), page, { principal });
      return items.flatMap((item) => item.recipients);
    },
  };
}

function withAgedConfirmations(core: CoreApi, state: { readonly ageMs: number }): CoreApi {
  const query = async (...args: Parameters<CoreApi['query']>): Promise<unknown> => {
    const answer: unknown = await core.query(...args);
    const agoMs = (answer as { verifiedAgoMs?: number | null }).verifiedAgoMs;
    return agoMs == null ? answer : { ...(answer as object), verifiedAgoMs: agoMs + state.ageMs };
  };
  return new Proxy(core, { get: (target, name) => (name === 'query' ? query : Reflect.get(target, name)) });
}
