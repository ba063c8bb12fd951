/**
 * The commands that exist only on the sendmail socket.
 *
 *     XUSER    334 CHALLENGE, then an empty line: 250 if the proof is valid (`user-proof.ts`), else 550
 *     XQUEUE   250 2.0.0 MESSAGES BYTES: the totals of the outbound queues
 *     XLIST    250 with the next page of their entries, as a JSON array in base64, or 550 for an ordinary user.
 *              An empty page is the last one.
 */
import { randomText } from '../../../../runtime/base/ids.ts';
import type { Dialogue, Verb } from '../dialogue.ts';
import { replyWhenSettled } from '../later-reply.ts';
import { type Reply, replies } from '../replies.ts';
import { mayListQueue, queuePages, queueTotals } from './queue-listing.ts';
import { unixUsers } from './unix-users.ts';
import { provenUid } from '../../../admin/sendmail/user-proof.ts';

const challengeCharacters = 26;

const localOnly = (run: (dialogue: Dialogue) => void): Verb => ({
  needs: 'nothing',
  run: (dialogue) => (dialogue.role === 'local' ? run(dialogue) : dialogue.reply(replies.unknownCommand)),
});

export const userVerb = localOnly((dialogue) => {
  const challenge = randomText(dialogue.edge.random, challengeCharacters);
  dialogue.askLine(challenge, () => replyWhenSettled(dialogue, 'XUSER', identify(dialogue, challenge)));
});

async function identify(dialogue: Dialogue, challenge: string): Promise<Reply> {
  const uid = await provenUid(challenge);
  if (uid === null) return replies.userNotProven;
  const user = (await unixUsers()).find((each) => each.uid === uid) ?? { uid, name: null };
  dialogue.peer = { kind: 'local', user };
  return replies.ok;
}

/** Reports only numbers: senders and recipients are not for every user of the machine to see. */
export const queueVerb = localOnly((dialogue) => replyWhenSettled(dialogue, 'XQUEUE', totalsReply(dialogue)));

async function totalsReply({ edge }: Dialogue): Promise<Reply> {
  const { messages, sizeBytes } = await queueTotals(edge);
  return { ...replies.ok, lines: [`${messages} ${sizeBytes}`] };
}

export const listVerb = localOnly((dialogue) =>
  mayListQueue(dialogue.peer)
    ? replyWhenSettled(dialogue, 'XLIST', nextPage(dialogue))
    : dialogue.reply(replies.mayNotListQueue),
);

const listings = new WeakMap<Dialogue, ReturnType<typeof queuePages>>();

async function nextPage(dialogue: Dialogue): Promise<Reply> {
  const pages = listings.get(dialogue) ?? queuePages(dialogue.edge);
  // After the last page or an error, the next command starts a new listing.
  listings.delete(dialogue);
  const { value: items = [] } = await pages.next();
  if (items.length > 0) listings.set(dialogue, pages);
  // A reply line is short and has only ASCII.
  const encoded = Buffer.from(JSON.stringify(items)).toString('base64');
  return { ...replies.ok, lines: encoded.match(/.{1,400}/g) ?? [] };
}
