/**
 * Reads the folder blocks of the search index as the starting point of a new mirror.
 *
 * The indexer may rewrite blocks between two pages. They only become newer within an epoch, so the feed from the checkpoint of the
 * first page brings all of them up to date.
 */
import type { BlockId, BlockPage, FolderId } from '../mailbox/protocol.ts';
import { decodeBlock, omittedFlags } from './folder-block.ts';
import type { FlagSets } from './flag-sets.ts';
import { MessageColumns } from './message-columns.ts';

/**
 * Returns null if the blocks cannot be used.
 * @param readAfter returns null if an older node has become the leader
 */
export async function foldersOfBlocks(
  first: BlockPage,
  sets: FlagSets,
  readAfter: (after: BlockId) => Promise<BlockPage | null>,
): Promise<ReadonlyMap<FolderId, MessageColumns> | null> {
  const folders = new Map<FolderId, MessageColumns>();
  for (let page: BlockPage | null = first; page !== null; page = await readAfter(page.next)) {
    if (page.state.epoch !== first.state.epoch || page.state.mustDrop !== null) return null;
    for (const [folderId, , bytes] of page.blocks) {
      const block = decodeBlock(bytes);
      if (block === null || block.flagSets.some(([flag]) => flag === omittedFlags)) return null;
      const { uids, modSeqs, flags, flagSets } = block;
      const own = flagSets.map((set) => sets.indexOf(set));
      const messages = folders.get(folderId) ?? new MessageColumns(sets, uids.length);
      folders.set(folderId, messages);
      for (let at = 0; at < uids.length; at++) messages.push(uids[at]!, modSeqs[at]!, own[flags[at]!]!);
    }
    if (page.next === null) return folders;
  }
  return null;
}
