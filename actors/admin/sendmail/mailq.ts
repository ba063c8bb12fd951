/** `mailq`: lists the outbound queues in the format of Postfix with long queue IDs, which monitoring scripts parse. */
import type { QueueItem } from '../../delivery/delivery-domain/protocol.ts';
import { nodeNotReady } from './codes.ts';
import type { NodeConnection } from './connection.ts';

/** The entries of one message: one for each recipient domain. */
type QueuedMessage = readonly [QueueItem, ...QueueItem[]];

export interface QueueTotals {
  readonly messages: number;
  readonly sizeBytes: number;
}

export interface QueueListing extends QueueTotals {
  /** Oldest first. Null if this user may not see them. */
  readonly entries: readonly QueuedMessage[] | null;
}

const heading = '---------Queue ID---------- --Size-- ---Arrival Time---- --Sender/Recipient------';
const idWidth = heading.indexOf(' --Size');
const addressColumn = heading.indexOf('--Sender') + 1;
const reasonEndColumn = addressColumn + 28;

/** @throws {OperationError} `nodeNotReady`, `sendmailUnreachable` */
export async function readQueue(node: NodeConnection): Promise<QueueListing> {
  const byId = new Map<string, QueuedMessage>();
  for (;;) {
    const { code, text, lines } = await node.ask('XLIST');
    if (code === 550) return await readTotals(node);
    if (code !== 250) throw nodeNotReady(text);
    const encoded = lines.map((line) => line.split(' ').at(-1)).join('');
    const page = JSON.parse(Buffer.from(encoded, 'base64').toString()) as readonly QueueItem[];
    if (page.length === 0) break;
    for (const item of page) byId.set(item.mailId, [...(byId.get(item.mailId) ?? []), item]);
  }
  const entries = [...byId.values()].sort(([a], [b]) => a.enqueuedAtMs - b.enqueuedAtMs);
  return { entries, messages: entries.length, sizeBytes: entries.reduce((sum, [item]) => sum + item.sizeBytes, 0) };
}

async function readTotals(node: NodeConnection): Promise<QueueListing> {
  const { code, text } = await node.ask('XQUEUE');
  if (code !== 250) throw nodeNotReady(text);
  const [messages = 0, sizeBytes = 0] = text.split(' ').slice(2).map(Number);
  return { entries: null, messages, sizeBytes };
}

/** Yields the text in pieces that end with a line break. */
export function* formatQueue({ entries, messages, sizeBytes }: QueueListing): Generator<string> {
  if (messages === 0) return yield 'Mail queue is empty\n';
  yield entries === null ? 'Only root and the user of the node can list the messages.\n\n' : `${heading}\n`;
  for (const message of entries ?? []) yield formatMessage(message);
  yield `-- ${Math.floor(sizeBytes / 1_024)} Kbytes in ${messages} Request${messages === 1 ? '' : 's'}.\n`;
}

function formatMessage(items: QueuedMessage): string {
  const [{ mailId, sizeBytes, enqueuedAtMs, sender }] = items;
  const isActive = items.some(({ state }) => state === 'attempting');
  const mark = isActive ? '*' : items.some(({ state }) => state === 'held') ? '!' : '';
  const id = `${mailId}${mark}`.padEnd(idWidth);
  const lines = [`${id} ${String(sizeBytes).padStart(8)} ${arrivalTime(enqueuedAtMs)}  ${sender || 'MAILER-DAEMON'}`];
  // A reason applies to the recipients below it, so those without one come first.
  const ordered = items.toSorted((a, b) => Number(a.lastReply !== null) - Number(b.lastReply !== null));
  for (const { lastReply, recipients } of ordered) {
    if (lastReply !== null) lines.push(`(${lastReply})`.padStart(reasonEndColumn));
    for (const recipient of recipients) lines.push(' '.repeat(addressColumn) + recipient);
  }
  // A remote server chooses the reason, and must not be able to add lines or control a terminal.
  return `${lines.map((line) => line.replace(/\p{Cc}/gu, '?')).join('\n')}\n\n`;
}

/** Local time, such as `Mon Jan  5 09:30:00`. */
function arrivalTime(atMs: number): string {
  const [weekday, month, day = '', , time] = new Date(atMs).toString().split(' ');
  return `${weekday} ${month} ${day.replace(/^0/, ' ')} ${time}`;
}
