/** Carries the mail that people and their clients send, some of it late, out of order or twice. It also reads the mail that they get. */
import { hash } from 'node:crypto';
import type { NodeContext } from '../../../../../actors/admin/endpoints/invoke.ts';
import { acceptMail } from '../../../../../actors/delivery/accept/accept.ts';
import { resolveRecipient, submit } from '../../../../../actors/delivery/accept/submit.ts';
import { screenPost } from '../../../../../actors/delivery/routing/posting.ts';
import { RecipientRouter, routeLimits } from '../../../../../actors/delivery/routing/recipient-router.ts';
import type { AccountFacts } from '../../../../../actors/directory/account/protocol.ts';
import { nothingAssessed } from '../../../../../actors/inbound/inspect/assessment.ts';
import { headerFacts } from '../../../../../actors/mail/header-facts.ts';
import { unknownPoster } from '../../../../../actors/mail/post.ts';
import { mailboxes } from '../../../../../actors/user-data/mailbox/protocol.ts';
import type { Dice } from '../../../../../library/simulator/random.ts';
import { timeOrderedId } from '../../../../../runtime/base/ids.ts';
import type { Office } from '../../office.ts';
import { isUncertain } from '../../scenario.ts';
import { isOutside } from './cast.ts';
import { type Component, parse, valueOf, write } from './icalendar.ts';
import type { Letter } from './itip.ts';

/** A message, with its parts decoded. */
export interface Mail {
  readonly text: string;
  readonly message: Component | null;
}

export const options = { principal: { kind: 'node', id: 'model' } } as const;
const envelope = { dsn: { ret: null, envelopeId: null }, smtpUtf8: false } as const;

function decode(raw: string): Mail {
  const parts = raw.split(/\r\n--[^\r\n]+(?:\r\n|$)/).map((part) => {
    const [, header = part, body = ''] = /^(.*?)\r\n\r\n(.*)$/s.exec(part) ?? [];
    if (/Encoding: base64/i.test(header)) return { header, body: Buffer.from(body, 'base64').toString() };
    if (!/Encoding: quoted-printable/i.test(header)) return { header, body };

    const octet = (_: string, code: string): string => String.fromCharCode(Number.parseInt(code, 16));
    return { header, body: body.replaceAll('=\r\n', '').replaceAll(/=([0-9A-F]{2})/g, octet) };
  });
  const calendar = parts.find(({ header }) => /^Content-Type: text\/calendar/im.test(header));
  return {
    text: parts.map(({ header, body }) => `${header}\n${body.replaceAll('\r\n ', '')}`).join('\n'),
    message: calendar ? parse(calendar.body) : null,
  };
}

export async function readMailbox({ core }: NodeContext, { mailboxId }: AccountFacts): Promise<Mail[]> {
  const mailbox = mailboxes.ref(mailboxId);
  const mails: Mail[] = [];
  for (const { folderId, messages } of await core.query(mailbox, { kind: 'folders' }, options)) {
    const page = { kind: 'messages', folderId, afterUid: 0, limit: 500 } as const;
    for (const { body } of messages === 0 ? [] : await core.query(mailbox, page, options))
      mails.push(decode(Buffer.from(await core.readBody(body.hash)).toString()));
  }
  return mails;
}

/** Accepts a message as the SMTP listener does once DKIM has passed for its author. */
async function receiveFromOutside(context: NodeContext, { from, to }: Letter, bytes: Uint8Array<ArrayBuffer>) {
  const { core, clock, random } = context;
  const router = new RecipientRouter(core, routeLimits, options, null);
  const recipient = await resolveRecipient(router, { address: to, notify: null, orcpt: null });
  const key = hash('sha256', bytes, 'base64url');
  const poster = { ...unknownPoster, address: from };
  const message = {
    mailId: timeOrderedId(clock.nowMs(), random),
    body: { hash: key, sizeBytes: bytes.length },
    header: headerFacts(bytes).facts,
    envelope: { reversePath: from, submitter: null, tenant: null, stream: null, tags: [] },
    receivedAtMs: clock.nowMs(),
  };
  await acceptMail(
    context,
    {
      ...envelope,
      message,
      contentHash: key,
      body: { hash: key, bytes },
      isSenderKnown: true,
      origin: null,
      assessment: { ...nothingAssessed, findings: { authenticatedAuthor: from } },
      received: () => '',
      admit: async (wanted) => ({
        poster,
        targets: await screenPost({ core, options }, wanted, { poster, refuses: 'all' }),
      }),
    },
    [recipient],
    options,
  );
}

export class Post {
  readonly #office: Office;
  readonly #users: ReadonlyMap<string, AccountFacts>;
  readonly #late: Letter[] = [];
  /** The mail of outside people, in order of arrival. */
  readonly #outside: (Mail & { readonly to: string })[] = [];
  #readCount = 0;
  #sentCount = 0;

  constructor(office: Office, users: ReadonlyMap<string, AccountFacts>) {
    this.#office = office;
    this.#users = users;
  }

  /** Never fails: a letter that the server does not accept comes again later. */
  async send(letters: readonly Letter[], dice: Dice): Promise<void> {
    for (const letter of dice.some(letters, letters.length)) {
      const isLate = dice.chance(0.2);
      if (isLate || dice.chance(0.15)) this.#late.push(letter);
      if (!isLate) await this.#deliver(letter);
    }
  }

  /** Delivers some of the late and repeated letters, in any order. */
  async catchUp(dice: Dice, count = this.#late.length): Promise<void> {
    const letters = dice.some(this.#late, count);
    for (const letter of letters) this.#late.splice(this.#late.indexOf(letter), 1);
    for (const letter of letters) await this.#deliver(letter);
  }

  get lateCount(): number {
    return this.#late.length;
  }

  mailOf(outsider: string): Mail[] {
    const { received } = this.#office.outside;
    this.#outside.push(...received.slice(this.#readCount).map(({ to, text }) => ({ to, ...decode(text) })));
    this.#readCount = received.length;
    return this.#outside.filter(({ to }) => to === outsider);
  }

  /** Each delivery has a Message-ID of its own, so that the server cannot discard a repetition unread. */
  async #deliver(letter: Letter): Promise<void> {
    const { from, to, message } = letter;
    const header = [
      `From: ${from}`,
      `To: ${to}`,
      'Subject: Meeting',
      `Message-ID: <${++this.#sentCount}@model.example>`,
      `Content-Type: text/calendar; method=${valueOf(message, 'METHOD')}`,
    ];
    const text = `${header.join('\r\n')}\r\n\r\n${write(message)}`;
    this.#office.world.note(
      `letter ${text.replaceAll(/\r\n |BEGIN:VTIMEZONE.*END:VTIMEZONE/gs, '').replaceAll('\r\n', ' ')}`,
    );
    if (isOutside(to)) return void this.#outside.push({ to, text, message });

    const bytes = new TextEncoder().encode(text);
    const account = this.#users.get(from);
    try {
      await this.#office.on(undefined, async (context) => {
        if (account === undefined) return await receiveFromOutside(context, letter, bytes);
        await submit(context, {
          ...envelope,
          reversePath: from,
          submitter: account.accountId,
          account,
          recipients: [{ address: to, notify: null, orcpt: null }],
          bytes,
          received: null,
          sentCopy: null,
          signs: false,
          principal: { kind: 'account', id: account.accountId },
        });
      });
    } catch (error) {
      if (!isUncertain(error)) throw new Error(`The server refuses a letter to ${to}.`, { cause: error });
      this.#late.push(letter);
    }
  }
}
