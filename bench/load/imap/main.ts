/**
 * The process that reads over IMAP: options in as JSON on stdin, a result out on stdout.
 *
 * `fill` puts mails into INBOX; `read` times the operations on it; `commands` times what it is told;
 * `append` counts what is taken in a time.
 */
import { readFileSync } from 'node:fs';
import { systemClock } from '../../../runtime/base/clock.ts';
import { median } from '../../measure/medians.ts';
import { MessageTemplate } from '../../../drill/harness/message.ts';
import { benchAddress, benchPassword } from '../recipients.ts';
import { ImapClient } from '../../../drill/harness/imap-client.ts';
import { makeMail } from './mail.ts';
import { operations } from './operations.ts';

export type ImapTask =
  | { readonly kind: 'fill'; readonly messages: number; readonly connections: number }
  | { readonly kind: 'read'; readonly messages: number; readonly turn: number }
  | { readonly kind: 'commands'; readonly commands: readonly string[]; readonly seconds: number }
  | { readonly kind: 'append'; readonly connections: number; readonly seconds: number; readonly folder: string };

export type ImapLoad = ImapTask & { readonly port: number; readonly sizeBytes: number };

export interface ImapResult {
  /** `read`, `commands`: the median of each operation, by its name. */
  readonly ms: Readonly<Record<string, number>>;
  /** `fill`, `append`. */
  readonly mailsPerSecond: number;
}

const options = JSON.parse(readFileSync(0, 'utf8')) as ImapLoad;
const logIn = (): Promise<ImapClient> => ImapClient.logIn(options.port, benchAddress(0), benchPassword);

async function read(messages: number, round: number): Promise<ImapResult> {
  const client = await logIn();
  const ms: Record<string, number> = {};
  for (const { name, times, command, check } of operations) {
    const taken: number[] = [];
    for (let time = 0; time < times; time++) {
      const turn = round * times + time;
      const answer = await client.run(command(turn));
      const wrong = check(answer.text(), messages, turn);
      if (wrong !== null) throw new Error(`${command(turn)}: ${wrong}`);
      taken.push(answer.ms);
    }
    ms[name] = median(taken);
  }
  client.close();
  return { ms, mailsPerSecond: 0 };
}

/** One after another, and again until `seconds` are over. */
async function runCommands(commands: readonly string[], seconds: number): Promise<ImapResult> {
  const client = await logIn();
  const endMs = systemClock.monotonicMs() + seconds * 1000;
  const taken = commands.map((): number[] => []);
  do {
    for (const [i, command] of commands.entries()) taken[i]!.push((await client.run(command)).ms);
  } while (systemClock.monotonicMs() < endMs);
  client.close();
  return { ms: Object.fromEntries(commands.map((command, i) => [command, median(taken[i]!)])), mailsPerSecond: 0 };
}

/** Each connection appends one mail after another, until there is none for it. */
async function append(folder: string, connections: number, nextMail: (connection: number) => Buffer | null) {
  const clients = await Promise.all(Array.from({ length: connections }, logIn));
  if (folder !== 'INBOX') await clients[0]!.run(`CREATE ${folder}`);
  const startMs = systemClock.monotonicMs();
  let mails = 0;
  const work = async (client: ImapClient, connection: number): Promise<void> => {
    for (let mail = nextMail(connection); mail !== null; mail = nextMail(connection)) {
      await client.run(`APPEND ${folder} (\\Seen)`, mail);
      mails += 1;
    }
  };
  await Promise.all(clients.map(work));
  const seconds = (systemClock.monotonicMs() - startMs) / 1000;
  for (const client of clients) client.close();
  return { ms: {}, mailsPerSecond: mails / seconds };
}

function fill(messages: number, connections: number): Promise<ImapResult> {
  let made = 0;
  return append('INBOX', connections, () => (made === messages ? null : makeMail(made++, options.sizeBytes)));
}

/** With mails that are made beforehand but for a few bytes, so that making them is no part of the time. */
function appendFor(seconds: number, folder: string, connections: number): Promise<ImapResult> {
  const to = `<${benchAddress(0)}>`;
  const date = new Date(systemClock.nowMs()).toUTCString();
  const templates = Array.from(
    { length: connections },
    (_, session) => new MessageTemplate(options.sizeBytes, session, benchAddress(0), to.length, date),
  );
  const endMs = systemClock.monotonicMs() + seconds * 1000;
  return append(folder, connections, (connection) => {
    if (systemClock.monotonicMs() >= endMs) return null;
    const template = templates[connection]!;
    template.next(to);
    // Without the final dot of SMTP.
    return template.bytes.subarray(0, options.sizeBytes);
  });
}

function run(): Promise<ImapResult> {
  switch (options.kind) {
    case 'fill':
      return fill(options.messages, options.connections);
    case 'read':
      return read(options.messages, options.turn);
    case 'commands':
      return runCommands(options.commands, options.seconds);
    case 'append':
      return appendFor(options.seconds, options.folder, options.connections);
  }
}

process.stdout.write(`${JSON.stringify(await run())}\n`);
