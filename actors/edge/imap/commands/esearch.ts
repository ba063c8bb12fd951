/** ESEARCH, which searches several folders (MULTISEARCH, RFC 7377). A folder that is missing or unreadable is skipped silently. */
import { OperationError } from '../../../../runtime/base/errors.ts';
import { BadSyntax } from '../../../mail/bad-syntax.ts';
import { command, type Dialogue, Refusal } from '../dialogue.ts';
import { foldName, ownMailboxId, requireSharedFolder, sharedNameOf } from '../folder-names.ts';
import { filterTest, isSelected, listingFor, type MailboxFilter, readMailboxFilter } from '../mailbox-filters.ts';
import type { SelectedFolder } from '../mirror/selected-folder.ts';
import { findAndSave, reportUpdates, resultData } from '../search/search-answer.ts';
import { searchFolder } from '../search/search.ts';
import type { ListedFolder } from '../sharing/listed-folders.ts';
import { confirmRights, currentRights } from '../sharing/selection-rights.ts';
import type { ArgumentReader } from '../syntax/argument-reader.ts';
import { formatMailboxName } from '../syntax/response.ts';
import { parseSearch, type SearchRequest } from '../syntax/search-keys.ts';

/** Bounds the names in a command, and the folders with messages that it searches. */
const foldersMax = 1_000;

interface Request extends SearchRequest {
  readonly filters: readonly MailboxFilter[];
  readonly isUid: true;
}

export const esearch = command({
  needs: 'login',
  updates: 'none',
  parse(reader): Request {
    // No search key starts with I.
    const filters = reader.isNextOf('Ii') ? readSources(reader) : [{ kind: 'selected', names: [] } as const];
    const request = parseSearch(reader);
    if (request.returns?.includes('save') === true && filters.some(({ kind }) => kind !== 'selected'))
      throw new BadSyntax('SAVE works only with IN (selected)');
    return { ...request, filters, isUid: true };
  },
  async run(dialogue, request) {
    const { selection } = dialogue;
    const namesSelected = request.filters.some(({ kind }) => kind === 'selected');
    if (namesSelected && selection === null)
      throw new BadSyntax('Select a folder first, or name others as in IN (personal)');
    await confirmRights(dialogue);
    const folders = await foldersOf(dialogue, request.filters);
    const others = folders.filter(({ folder }) => folder.messages > 0 && !isSelected(dialogue, folder));
    if (others.length > foldersMax) throw tooManyFolders();
    if (request.hasModSeq) dialogue.enable('CONDSTORE');
    const listed = folders.find(({ folder }) => isSelected(dialogue, folder));
    if (selection !== null && (namesSelected || listed !== undefined)) {
      const { folder, saved, name } = selection;
      const found = await findAndSave(dialogue, request, () => searchFolder(dialogue, folder, request.key, saved));
      respond(dialogue, request, { name: listed?.name ?? name, folder }, found);
    }
    for (const other of others) await searchOther(dialogue, request, other);
    await reportUpdates(dialogue, request.key, true);
  },
});

function readSources(reader: ArgumentReader): readonly MailboxFilter[] {
  if (reader.keyword() !== 'IN') throw new BadSyntax('Expected IN, RETURN or a search key');
  reader.space();
  const filters = reader.listOf(() => {
    if (reader.isNext('(')) throw new BadSyntax('ESEARCH supports no scope options');
    const filter = readMailboxFilter(reader);
    if (filter.kind === 'selected-delayed') throw new BadSyntax('ESEARCH takes selected, not selected-delayed');
    return filter;
  });
  reader.space();
  return filters;
}

const tooManyFolders = (): Refusal =>
  new Refusal('LIMIT', `ESEARCH searches at most ${foldersMax} folders; name fewer`);

/** Returns each folder once. A folder needs the right `r`, and also `l` unless the client names it. */
async function foldersOf(dialogue: Dialogue, filters: readonly MailboxFilter[]): Promise<readonly ListedFolder[]> {
  const names = new Set(filters.flatMap((filter) => filter.names));
  if (names.size > foldersMax) throw tooManyFolders();
  const listing = await listingFor(dialogue, filters);
  const folders = listing.folders.filter(filterTest(dialogue, filters, listing.subscriptions));
  const listedNames = new Set(folders.map(({ name }) => foldName(name)));
  const unlisted: ListedFolder[] = [];
  for (const name of names) {
    if (listedNames.has(foldName(name))) continue;
    try {
      const shared = await sharedNameOf(dialogue, name);
      if (shared !== null) unlisted.push({ name, folder: await requireSharedFolder(dialogue, shared, 'r') });
    } catch (error) {
      if (!(error instanceof Refusal || (error instanceof OperationError && error.code === 'badFolderName')))
        throw error;
    }
    await dialogue.rest();
  }
  const readable = [...unlisted, ...folders].filter(({ folder }) => folder.rights.includes('r'));
  return [...new Map(readable.map((each) => [`${each.folder.mailboxId} ${each.folder.folderId}`, each])).values()];
}

async function searchOther(
  dialogue: Dialogue,
  request: Request,
  { name, folder: listed }: ListedFolder,
): Promise<void> {
  await dialogue.rest();
  const folder = await dialogue.edge.mirrors.select(listed.mailboxId, listed.name);
  try {
    // The name may have passed to another folder, and the right may have been revoked, since the command began.
    if (folder?.folderId !== listed.folderId) return;
    const found = await searchFolder(dialogue, folder, request.key);
    if (found.length === 0) return;
    if (folder.mailboxId !== ownMailboxId(dialogue) && !(await currentRights(dialogue, folder)).includes('r')) return;
    respond(dialogue, request, { name, folder }, found);
  } finally {
    folder?.close();
  }
}

/** RFC 7377 §2.1: results are UIDs, and a folder without a match gets no response, even for COUNT. */
function respond(
  dialogue: Dialogue,
  request: Request,
  { name, folder }: { readonly name: string; readonly folder: SelectedFolder },
  found: Uint32Array,
): void {
  if (found.length === 0 || request.returns?.every((option) => option === 'save') === true) return;
  const mailbox = `MAILBOX ${formatMailboxName(name, dialogue.hasUtf8)} UIDVALIDITY ${folder.uidValidity}`;
  dialogue.untagged(`ESEARCH (TAG "${dialogue.tag}" ${mailbox}) ${resultData(folder, found, request).join(' ')}`);
}
