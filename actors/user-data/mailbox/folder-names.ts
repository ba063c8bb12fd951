/**
 * Validates and resolves folder names.
 *
 * A name is a path with `/` as the separator. INBOX is case-insensitive (RFC 9051 §5.1). Here all other names are too, to
 * avoid `Sent` beside `sent`, but each is displayed as it was written.
 */
import type { View } from '../../../runtime/actor/actor.ts';
import type { FolderId } from './protocol.ts';
import { badFolderName } from './refusals.ts';
import { type FolderRow, folderKey, folderNameKey, inboxId, rootId } from './rows.ts';

export const partCharactersMax = 255;
export const depthMax = 100;

/** RFC 9051 §5.1 requires Net-Unicode, which has no controls and no line separators (RFC 5198 §2). */
const forbidden = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u;

/** @throws {OperationError} `badFolderName` */
export function parseFolderName(name: string): readonly string[] {
  if (name.length > depthMax * (partCharactersMax + 1)) throw badFolderName('it is too long');
  // RFC 9051 §6.3.4: a final separator only says that folders will be made below.
  const parts = name.normalize('NFC').replace(/\/$/, '').split('/');
  if (parts.length > depthMax) throw badFolderName(`it has more than ${depthMax} levels`);
  for (const part of parts) {
    if (part === '') throw badFolderName('it has an empty component');
    if (part === '.' || part === '..') throw badFolderName(`"${part}" is not allowed as a component`);
    if (forbidden.test(part)) throw badFolderName('it contains a control character or a line separator');
    if (part.length > partCharactersMax)
      throw badFolderName(`a component is longer than ${partCharactersMax} characters`);
  }
  return parts;
}

export const foldName = (part: string): string => part.toLowerCase().normalize('NFC');

/** One step down a path. INBOX is found without a look-up. */
export function childOf(view: View, parentId: FolderId, part: string): FolderId | null {
  const folded = foldName(part);
  if (parentId === rootId && folded === 'inbox') return inboxId;
  return view.get<FolderId>(folderNameKey(parentId, folded)) ?? null;
}

/** Null when there is no such folder. @throws {OperationError} `badFolderName` */
export function findFolder(view: View, name: string): FolderId | null {
  if (name === 'INBOX') return inboxId;
  let id: FolderId | null = rootId;
  for (const part of parseFolderName(name)) {
    id = childOf(view, id, part);
    if (id === null) return null;
  }
  return id;
}

/** Returns the full name of one folder. */
export function fullNameOf(view: View, folder: FolderRow): string {
  const parent = folder.parentId === rootId ? undefined : view.get<FolderRow>(folderKey(folder.parentId));
  return parent === undefined ? folder.name : `${fullNameOf(view, parent)}/${folder.name}`;
}

/** Returns the full names of all folders. */
export function fullNames(rows: ReadonlyMap<FolderId, FolderRow>): ReadonlyMap<FolderId, string> {
  const names = new Map<FolderId, string>();
  const nameOf = (id: FolderId): string => {
    const known = names.get(id);
    if (known !== undefined) return known;
    const row = rows.get(id);
    if (row === undefined) return '';
    const name = row.parentId === rootId ? row.name : `${nameOf(row.parentId)}/${row.name}`;
    names.set(id, name);
    return name;
  };
  for (const id of rows.keys()) nameOf(id);
  return names;
}

/** The names that common servers and clients give to special folders. */
const commonNames = {
  '\\Junk': `junk, spam, junk e-mail, junk-e-mail, junk email, junk mail, junkmail, bulk mail, spamverdacht, unerwünscht,
    courrier indésirable, indésirables, pourriel, correo no deseado, no deseado, posta indesiderata, indesiderata, lixo eletrônico,
    lixo eletrónico, ongewenste e-mail, ongewenst, skräppost, uønsket mail, søppelpost, roskaposti, wiadomości-śmieci,
    nevyžádaná pošta, levélszemét, gereksiz e-posta, спам, нежелательная почта, 迷惑メール, 垃圾邮件, 垃圾郵件, 스팸함, 정크 메일`,
  '\\Trash': `trash, bin, deleted, deleted items, deleted messages, papierkorb, gelöscht, gelöschte elemente, gelöschte objekte,
    corbeille, éléments supprimés, papelera, elementos eliminados, cestino, posta eliminata, lixeira, lixo, itens excluídos,
    itens eliminados, prullenbak, verwijderde items, papperskorgen, borttaget, papirkurv, slettet post, slettede elementer, roskakori,
    poistetut, kosz, elementy usunięte, koš, odstraněná pošta, kuka, törölt elemek, çöp kutusu, silinmiş öğeler, корзина, удаленные,
    ゴミ箱, ごみ箱, 削除済みアイテム, 已删除邮件, 已删除, 垃圾桶, 刪除的郵件, 휴지통, 지운 편지함`,
  '\\Sent': `sent, sent items, sent messages, sent mail, sent-mail, gesendet, gesendete elemente, gesendete objekte, envoyés,
    éléments envoyés, messages envoyés, enviados, elementos enviados, posta inviata, inviata, inviati, itens enviados, verzonden,
    verzonden items, skickat, sendt, sendt post, sendte elementer, lähetetyt, wysłane, elementy wysłane, odeslaná pošta,
    elküldött elemek, gönderilmiş öğeler, отправленные, 送信済みアイテム, 送信済みメール, 已发送邮件, 已发送, 寄件備份, 보낸 편지함`,
  '\\Drafts': `drafts, draft, entwürfe, brouillons, borradores, bozze, rascunhos, concepten, utkast, kladder, luonnokset,
    wersje robocze, koncepty, piszkozatok, taslaklar, черновики, 下書き, 草稿, 草稿箱, 임시 보관함`,
};

const usesByName: ReadonlyMap<string, string> = new Map(
  Object.entries(commonNames).flatMap(([use, names]) => names.split(/,\s+/).map((name) => [name, use] as const)),
);

/** Returns the special use that one part of a name suggests. Imports, and clients that ignore RFC 6154, create such folders. */
export const useByName = (part: string): string | null =>
  usesByName.get(foldName(part).replace(/^inbox\./, '')) ?? null;
