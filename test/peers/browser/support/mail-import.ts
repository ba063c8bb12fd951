/** Fills a mailbox by JMAP, with folders, keywords and dates. */
import { deepEqual } from 'node:assert/strict';
import type { jmapClient } from '../../../support/jmap-client.ts';

export interface Mail {
  readonly raw: string | Buffer;
  /** A role such as `inbox` (the default) or `junk`, or a path such as `Projects/Library`. It is created if missing. */
  readonly folder?: string;
  /** Such as `$seen` and `$flagged`. */
  readonly keywords?: readonly string[];
  readonly receivedAt?: Date;
}

type Client = ReturnType<typeof jmapClient>;

const roles = new Set(['inbox', 'archive', 'drafts', 'sent', 'junk', 'trash']);
const uploadsAtOnce = 4;
const importsAtOnce = 100;

export function crlf(raw: string | Buffer): Buffer<ArrayBuffer> {
  const text = Buffer.from(raw).toString('latin1');
  return Buffer.from(`${text}${text.endsWith('\n') ? '' : '\n'}`.replace(/\r?\n/g, '\r\n'), 'latin1');
}

/** Returns the ids of the emails, in the order of `mail`. */
export async function importMail(jmap: Client, accountId: string, mail: readonly Mail[]): Promise<string[]> {
  if (mail.length === 0) return [];
  const folderIds = await ensureFolders(jmap, accountId, new Set(mail.map(({ folder = 'inbox' }) => folder)));
  const entry = async ({ raw, folder = 'inbox', keywords = [], receivedAt }: Mail): Promise<object> => {
    const response = await jmap.send(`/jmap/upload/${accountId}`, crlf(raw), 'message/rfc822');
    return {
      blobId: ((await response.json()) as { blobId: string }).blobId,
      mailboxIds: { [folderIds.get(folder)!]: true },
      keywords: Object.fromEntries(keywords.map((keyword) => [keyword, true])),
      receivedAt: receivedAt?.toISOString().replace(/\.\d+/, ''),
    };
  };
  const ids: string[] = [];
  for (const batch of chunks(mail, importsAtOnce)) {
    const entries: object[] = [];
    for (const some of chunks(batch, uploadsAtOnce)) entries.push(...(await Promise.all(some.map(entry))));
    const emails = Object.fromEntries(entries.map((each, index) => [`m${index}`, each]));
    const result = await jmap.call('Email/import', { accountId, emails });
    deepEqual(result.notCreated ?? result.type ?? null, null);
    ids.push(...Object.keys(emails).map((key) => result.created[key].id));
  }
  return ids;
}

async function ensureFolders(jmap: Client, accountId: string, paths: Set<string>): Promise<Map<string, string>> {
  const { list } = await jmap.call('Mailbox/get', { accountId });
  const ensure = async (name: string, parentId: string | null): Promise<string> => {
    const role = roles.has(name) ? name : null;
    const known = list.find((each: any) =>
      role === null ? each.name === name && each.parentId === parentId : each.role === role,
    );
    if (known !== undefined) return known.id;
    const folder = { name: role === null ? name : name[0]!.toUpperCase() + name.slice(1), parentId, role };
    const { created } = await jmap.call('Mailbox/set', { accountId, create: { f: { ...folder, isSubscribed: true } } });
    list.push({ ...folder, id: created.f.id });
    return created.f.id;
  };
  const ids = new Map<string, string>();
  for (const path of paths) {
    let id: string | null = null;
    for (const name of path.split('/')) id = await ensure(name, id);
    ids.set(path, id!);
  }
  return ids;
}

function chunks<T>(all: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(all.length / size) }, (_, at) => all.slice(at * size, (at + 1) * size));
}
