/**
 * Applies the block and allow lists to a client and its senders.
 *
 * An allow entry never rests on a claim alone: the connection proves a network, and SPF or DKIM proves a sender. A block wins over an
 * allow entry, unless that is narrower and has the same scope. So a domain cannot lift a block of the server.
 */
import { networkMatcher, parseNetwork } from '../../../../runtime/base/ip-networks.ts';
import { addressesIn } from '../../../mail/authors.ts';
import { headerBytesMax } from '../../../mail/header-fields.ts';
import { type Entry, everyRecipient } from '../../sender-lists/protocol.ts';
import { authorOf } from '../authentication/author.ts';
import { asUtf8, fieldsNamed, headerText, withoutComments } from '../authentication/header-text.ts';
import type { Findings } from '../findings.ts';
import type { InspectedMail, Inspector, Reason, Verdict } from '../inspector.ts';
import type { ListCopy } from './list-copy.ts';
import { senderNames } from './patterns.ts';

/** A sender address as one client uses it. */
export interface Claim {
  readonly client: string;
  readonly sender: string;
  readonly isAuthenticated: boolean;
}

const authorsMax = 20;
/** Longer than any address. Of a malformed one, only the domain at its end counts. */
const authorCharactersMax = 400;

export const envelopeClaim = (client: string, sender: string, { isSpfPass }: Findings): Claim => ({
  client,
  sender,
  isAuthenticated: isSpfPass === true,
});

async function allowedSenders(lists: ListCopy, scopes: readonly string[], claim: Claim): Promise<Entry[]> {
  const entries = await lists.ofSender('allow', scopes, claim.sender);
  return entries.filter(({ network }) =>
    network === undefined ? claim.isAuthenticated : networkMatcher([network])(claim.client),
  );
}

export async function senderBlock(
  lists: ListCopy,
  scopes: readonly string[],
  claim: Claim,
): Promise<Entry | undefined> {
  const blocks = await lists.ofSender('block', scopes, claim.sender);
  if (blocks.length === 0) return undefined;
  const names = senderNames('block', claim.sender);
  return unlifted(blocks, await allowedSenders(lists, scopes, claim), ({ sender }) => names.indexOf(sender));
}

export async function clientBlock(
  lists: ListCopy,
  scopes: readonly string[],
  claim: Claim,
): Promise<Entry | undefined> {
  const blocks = await lists.ofClient('block', scopes, claim.client);
  if (blocks.length === 0) return undefined;
  const pairs = await allowedSenders(lists, scopes, { ...claim, isAuthenticated: false });
  const allowed = [...pairs, ...(await lists.ofClient('allow', scopes, claim.client))];
  // A pair is narrower than any network, because it also names a sender.
  return unlifted(blocks, allowed, ({ sender }) => -(parseNetwork(sender)?.prefixLength ?? Infinity));
}

const unlifted = (
  blocks: readonly Entry[],
  allowed: readonly Entry[],
  widthOf: (entry: Entry) => number,
): Entry | undefined =>
  blocks.find((block) => !allowed.some((entry) => entry.scope === block.scope && widthOf(entry) < widthOf(block)));

const headerOf = (bytes: Uint8Array): string =>
  headerText(Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(bytes.length, headerBytesMax)));

/**
 * Returns each address that a reader could take for the author's, so that a malformed or second From field evades no block.
 * Returns null if they cannot all be checked.
 */
export function possibleAuthors(bytes: Uint8Array): string[] | null {
  const header = headerOf(bytes);
  if (header.length >= headerBytesMax) return null;
  const values: string[] = [];
  for (const { value } of fieldsNamed(header, 'From')) if (values.push(value) > authorsMax) return null;
  const authors = new Set(
    values.flatMap((value) => addressesIn(Buffer.from(value, 'latin1')) ?? addressesInMalformed(asUtf8(value))),
  );
  return authors.size > authorsMax
    ? null
    : Array.from(authors, (each) => each.slice(-authorCharactersMax).toWellFormed());
}

function addressesInMalformed(value: string): string[] {
  const joined = withoutComments(value)
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/ ?([.@]) ?/g, '$1');
  return `${value} ${joined}`.split(/[\s<>(),;:"]+/).filter((word) => word.includes('@'));
}

/** Notes are left out, because the admins of the recipient's domain can read the trace. */
export function reasonOf({ list, scope, sender, network }: Entry, result: string): Reason {
  const detail = [sender, network && `from ${network}`, scope !== everyRecipient && `for ${scope}`];
  return { check: list, result, detail: detail.filter(Boolean).join(' ') };
}

const allowedBy = (entry: Entry | undefined, result: string): Verdict | null =>
  entry === undefined ? null : { kind: 'accept', findings: { isAllowed: true }, reasons: [reasonOf(entry, result)] };

const scopesOf = async (lists: ListCopy, recipients: Parameters<ListCopy['domainsOf']>[0]): Promise<string[]> => [
  everyRecipient,
  ...(await lists.domainsOf(recipients)),
];

/** Returns true if an allow entry of these domains covers the client, the envelope sender or the author. */
export async function mayAllow(
  lists: ListCopy,
  domains: readonly string[],
  envelope: Claim,
  { bytes, findings }: { readonly bytes: Uint8Array; readonly findings: Findings },
): Promise<boolean> {
  const { client } = envelope;
  const sender = findings.authenticatedAuthor ?? authorOf(headerOf(bytes)).address ?? '';
  const author = { client, sender, isAuthenticated: findings.authenticatedAuthor != null };
  const entries = await Promise.all([
    lists.ofClient('allow', domains, client),
    ...[envelope, author].map((claim) => allowedSenders(lists, domains, claim)),
  ]);
  return entries.flat().length > 0;
}

/** Applies the entries that override DMARC, so it runs before sender authentication. */
export function listedClients(lists: ListCopy): Inspector {
  async function data(client: string, { bytes, recipients }: InspectedMail): Promise<Verdict | null> {
    const domains = await lists.domainsOf(recipients);
    const author = authorOf(headerOf(bytes));
    // Only From counts. Otherwise the envelope of an allowed sender would let its network forge any author.
    const claim = { client, sender: author.address ?? '', isAuthenticated: false };
    const pairs = await allowedSenders(lists, [everyRecipient, ...domains], claim);
    const ofServer = pairs.find(({ scope }) => scope === everyRecipient);
    const entry = ofServer ?? pairs[0] ?? (await lists.ofClient('allow', domains, client))[0];
    if (entry === undefined) return null;
    // The recipient may forward mail, so a domain must not be able to admit forgeries of the other hosted domains.
    if (ofServer === undefined) {
      if (author.defect !== null && author.defect !== 'nameOnly') return null;
      for (const domain of author.domains) if (await lists.isHostedOutside(domain, domains)) return null;
    }
    return allowedBy(entry, entry.network === undefined ? 'client' : 'pair');
  }
  return {
    name: 'allow',
    open: ({ address }) => ({
      connect: async () => allowedBy((await lists.ofClient('allow', [everyRecipient], address))[0], 'client'),
      data: (mail, { findings }) => (findings.isAllowed === true ? null : data(address, mail)),
    }),
  };
}

/** Applies the entries that need sender authentication, and exempts single recipients from greylisting. */
export function listedSenders(lists: ListCopy): Inspector {
  return {
    name: 'allow',
    open({ address: client }) {
      let reversePath = '';
      return {
        mail(sender) {
          ({ reversePath } = sender);
          return null;
        },
        async rcpt(recipient, { findings }) {
          if (findings.isAllowed === true) return null;
          const scopes = await scopesOf(lists, [recipient]);
          const senders = await allowedSenders(lists, scopes, envelopeClaim(client, reversePath, findings));
          const isAllowed = senders.length > 0 || (await lists.ofClient('allow', scopes.slice(1), client)).length > 0;
          return isAllowed ? { kind: 'accept', findings: { allowedRecipient: recipient.normalised } } : null;
        },
        async data({ recipients }, { findings }) {
          if (findings.isAllowed === true) return null;
          const scopes = await scopesOf(lists, recipients);
          const author = { client, sender: findings.authenticatedAuthor ?? '', isAuthenticated: true };
          const claims = [author, envelopeClaim(client, reversePath, findings)];
          const [entry] = (await Promise.all(claims.map((claim) => allowedSenders(lists, scopes, claim)))).flat();
          return (
            allowedBy(entry, 'sender') ??
            allowedBy((await lists.ofClient('allow', scopes.slice(1), client))[0], 'client')
          );
        },
      };
    },
  };
}
