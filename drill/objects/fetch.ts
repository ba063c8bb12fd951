/** Reads complete messages over IMAP. */
import type { ImapClient } from '../harness/imap-client.ts';

/** Returns the messages of the selected folder that have these UIDs, by UID. @throws {ImapRefusal} */
export async function fetchMessages(client: ImapClient, uids: readonly number[]): Promise<Map<number, Buffer>> {
  const text = (await client.run(`UID FETCH ${uids.join(',')} BODY.PEEK[]`)).text();
  const messages = new Map<number, Buffer>();
  const start = /^\* \d+ FETCH \(UID (\d+) BODY\[\] \{(\d+)\}\r\n/gm;
  for (let found = start.exec(text); found !== null; found = start.exec(text)) {
    const end = start.lastIndex + Number(found[2]);
    messages.set(Number(found[1]), Buffer.from(text.slice(start.lastIndex, end), 'latin1'));
    start.lastIndex = end;
  }
  return messages;
}

/** Returns the UIDs that match a search of the selected folder. */
export async function searchUids(client: ImapClient, keys: string): Promise<number[]> {
  const [, uids = ''] = /^\* SEARCH(.*)\r\n/m.exec((await client.run(`UID SEARCH ${keys}`)).text()) ?? [];
  return (uids.match(/\d+/g) ?? []).map(Number);
}
