/** The commands of POP3 as a table (RFC 1939 §9, RFC 2449, RFC 2595 §4, RFC 5034, RFC 6856). */
import { bearerMechanisms } from '../listener/sasl-bearer.ts';
import { authCommand, passCommand, userCommand } from './auth.ts';
import type { Command, Dialogue } from './dialogue.ts';
import type { Maildrop } from './maildrop.ts';
import { MessageLines } from './message-lines.ts';

/** Characters that are gathered before they are sent: a listing of a million mails is not made in one piece. */
const pieceCharacters = 16 * 1024;

const capaCommand: Command = {
  state: 'any',
  async run(dialogue) {
    const { canStartTls, isEncrypted, drop } = dialogue;
    const logIn =
      drop === null && isEncrypted ? ['USER', ['SASL PLAIN', ...bearerMechanisms(dialogue.edge.core)].join(' ')] : [];
    const lines = [
      ...['TOP', 'UIDL', 'RESP-CODES', 'AUTH-RESP-CODE', 'PIPELINING', 'EXPIRE NEVER', 'UTF8 USER'],
      ...logIn,
      ...(canStartTls ? ['STLS'] : []),
      'IMPLEMENTATION Ringpost',
    ];
    await dialogue.send(`+OK Capability list follows\r\n${lines.join('\r\n')}\r\n.\r\n`);
  },
};

const stlsCommand: Command = {
  state: 'authorization',
  async run(dialogue) {
    if (!dialogue.canStartTls) return dialogue.refuse('TLS is not available');
    dialogue.ok('Begin TLS negotiation');
    await dialogue.startTls();
  },
};

/** RFC 6856 §2.1: mails are given as they are either way. */
const utf8Command: Command = { state: 'authorization', run: (dialogue) => dialogue.ok() };

const quitCommand: Command = {
  state: 'any',
  async run(dialogue) {
    try {
      // RFC 1939 §6: now, and only now, what was marked goes.
      await dialogue.drop?.commit();
      dialogue.ok('Bye');
    } finally {
      dialogue.end();
    }
  },
};

const noopCommand: Command = { state: 'transaction', run: (dialogue) => dialogue.ok() };

const statCommand = inDrop((dialogue, drop) => dialogue.ok(`${drop.count} ${drop.sizeBytes}`));

const rsetCommand = inDrop((dialogue, drop) => {
  drop.keepAll();
  dialogue.ok();
});

const deleCommand = inDrop((dialogue, drop, argument) => {
  const number = numberOf(drop, argument);
  if (number === null) return dialogue.refuse(noSuchMail);
  if (drop.hasFailedToRead(number)) {
    return dialogue.refuse(`Message ${number} was not deleted, because it could not be retrieved`, 'SYS/TEMP');
  }
  drop.delete(number);
  dialogue.ok();
});

const listCommand = listing((drop, number) => drop.sizeOf(number));
const uidlCommand = listing((drop, number) => drop.uniqueIdOf(number));

const retrCommand = inDrop((dialogue, drop, argument) => sendMail(dialogue, drop, argument, new MessageLines()));

const topCommand = inDrop((dialogue, drop, argument) => {
  const [, number = '', lines = ''] = /^(\d+) +(\d{1,9})$/.exec(argument) ?? [];
  if (lines === '') return dialogue.refuse('TOP requires a message number and a line count');
  return sendMail(dialogue, drop, number, new MessageLines(Number(lines)));
});

export const commands: ReadonlyMap<string, Command> = new Map<string, Command>([
  ['CAPA', capaCommand],
  ['STLS', stlsCommand],
  ['UTF8', utf8Command],
  ['USER', userCommand],
  ['PASS', passCommand],
  ['AUTH', authCommand],
  ['STAT', statCommand],
  ['LIST', listCommand],
  ['UIDL', uidlCommand],
  ['RETR', retrCommand],
  ['TOP', topCommand],
  ['DELE', deleCommand],
  ['RSET', rsetCommand],
  ['NOOP', noopCommand],
  ['QUIT', quitCommand],
]);

const noSuchMail = 'No such message';

function inDrop(run: (dialogue: Dialogue, drop: Maildrop, argument: string) => void | Promise<void>): Command {
  return {
    state: 'transaction',
    run: (dialogue, argument) => (dialogue.drop === null ? undefined : run(dialogue, dialogue.drop, argument.trim())),
  };
}

/** LIST and UIDL: of one mail in a line, of all in a list. */
function listing(fact: (drop: Maildrop, number: number) => string | number): Command {
  return inDrop(async (dialogue, drop, argument) => {
    if (argument !== '') {
      const number = numberOf(drop, argument);
      return number === null ? dialogue.refuse(noSuchMail) : dialogue.ok(`${number} ${fact(drop, number)}`);
    }
    let piece = `+OK ${drop.count} messages\r\n`;
    for (const number of drop.numbers()) {
      piece += `${number} ${fact(drop, number)}\r\n`;
      if (piece.length < pieceCharacters) continue;
      if (!(await dialogue.send(piece))) return;
      piece = '';
    }
    await dialogue.send(`${piece}.\r\n`);
  });
}

const numberOf = (drop: Maildrop, text: string): number | null =>
  /^\d{1,9}$/.test(text) && drop.has(Number(text)) ? Number(text) : null;

async function sendMail(dialogue: Dialogue, drop: Maildrop, text: string, lines: MessageLines): Promise<void> {
  const number = numberOf(drop, text);
  if (number === null) return dialogue.refuse(noSuchMail);
  await drop.reading(number, () => sendNumber(dialogue, drop, number, lines));
}

async function sendNumber(dialogue: Dialogue, drop: Maildrop, number: number, lines: MessageLines): Promise<void> {
  const message = await drop.message(number);
  if (message === null) return dialogue.refuse(noSuchMail);
  let piece = message.first;
  dialogue.ok(`${message.sizeBytes} octets`);
  while (!piece.done && !lines.isDone) {
    if (!(await dialogue.send(lines.push(piece.value)))) return;
    if (!lines.isDone) piece = await message.pieces.next();
  }
  await dialogue.send(lines.end());
}
