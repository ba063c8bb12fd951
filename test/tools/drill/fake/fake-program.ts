/** What the stand-ins have in common: the words that every drill says, and as much SMTP as it speaks. */
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { parseArgs } from 'node:util';
import type { FakeMail, FakeStore } from './fake-store.ts';

const text = { type: 'string' } as const;
export const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    data: text,
    node: text,
    token: text,
    to: text,
    set: { type: 'string', multiple: true },
    json: { type: 'boolean' },
    raw: { type: 'boolean' },
    'password-stdin': { type: 'boolean' },
  },
});

/** How it is to be wrong: `RINGPOST_FAKE`, with commas between several. Empty: it is sound. */
export const faults: ReadonlySet<string> = new Set((process.env['RINGPOST_FAKE'] ?? '').split(','));
const earlyMs = 300;
const doublesEvery = 5;

export const print = (value: unknown): void => void process.stdout.write(JSON.stringify(value));

export function portOf(key: string): number {
  const set = values.set?.find((word) => word.startsWith(`${key}=`)) ?? '';
  return Number(set.slice(set.lastIndexOf(':') + 1));
}

/** Answers the words about addresses and mail. @throws {Error} at any other */
export function answerWords(store: FakeStore): void {
  const [noun = '', verb = '', address = '', uid = ''] = positionals;
  switch (`${noun} ${verb}`) {
    case 'domain add':
      return;
    case 'account add':
      store.addAddress(address, address);
      return print({ mailboxId: address });
    case 'address add':
      return store.addAddress(address, values.to ?? '');
    case 'status ':
      return print({ pending: 0 });
    case 'mailbox list':
      return print(store.list(address));
    case 'mailbox show':
      return void process.stdout.write(store.body(address, Number(uid)));
    default:
      throw new Error(`the stand-in does not know '${positionals.join(' ')}'`);
  }
}

export interface Reception {
  boxOf(address: string): string | undefined;
  keep(mail: FakeMail): void;
}

/**
 * Takes mail and is ready. It has two faults itself: `early` answers 0.3 s before it has written; `doubles` hangs up in place
 * of each fifth answer, so that a resend is not left to what a fault happens to hit.
 */
export function serve(reception: Reception): void {
  let taken = 0;
  const take = (mail: FakeMail, socket: Socket): void => {
    if (faults.has('early')) setTimeout(() => reception.keep(mail), earlyMs);
    else reception.keep(mail);
    if (faults.has('doubles') && ++taken % doublesEvery === 0) socket.destroy();
    else socket.write('250 2.0.0 Ok id=1\r\n');
  };
  createServer((socket) => converse(socket, reception, take)).listen(portOf('smtp.listen'), '127.0.0.1');
  createHttpServer((_, answer) => void answer.end()).listen(portOf('http.listen'), '127.0.0.1');
}

function converse(socket: Socket, reception: Reception, take: (mail: FakeMail, socket: Socket) => void): void {
  let input = '';
  let boxes: string[] = [];
  let isData = false;
  const say = (line: string): void => void socket.write(`${line}\r\n`);
  say('220 fake');
  socket.on('error', () => undefined);
  socket.on('data', (chunk) => {
    input += chunk.toString('latin1');
    for (;;) {
      const end = isData ? input.indexOf('\r\n.\r\n') : input.indexOf('\r\n');
      if (end < 0) return;
      const part = input.slice(0, end + 2);
      input = input.slice(end + (isData ? 5 : 2));
      if (isData) takeData(part.replaceAll('\r\n.', '\r\n'));
      else takeLine(part.trim());
    }
  });

  function takeData(mail: string): void {
    isData = false;
    const messageId = /^Message-ID: (.*)$/m.exec(mail)?.[1]?.trim() ?? '';
    take({ boxes, messageId, bytes: Buffer.from(`Received: by fake\r\n${mail}`, 'latin1') }, socket);
  }

  function takeLine(line: string): void {
    const verb = line.slice(0, 4);
    if (verb === 'MAIL' || verb === 'RSET') boxes = [];
    if (verb === 'DATA') isData = true;
    if (verb !== 'RCPT') return say(verb === 'DATA' ? '354 go' : '250 ok');
    const box = reception.boxOf(line.slice(9, -1));
    if (box === undefined) return say('550 5.1.1 unknown');
    boxes.push(box);
    say('250 ok');
  }
}
