/** Translates a session's folder and the keys of SEARCH for the search engine. */
import type { FolderView, SearchScope } from '../../../user-data/search/engine/engine.ts';
import type { Condition } from '../../../user-data/search/index-types.ts';
import { type Dialogue, requireAccount } from '../dialogue.ts';
import type { NumberRange, SelectedFolder } from '../mirror/selected-folder.ts';
import type { SearchKey } from '../syntax/search-keys.ts';
import { hasNumber } from '../syntax/sequence-set.ts';

interface KeyContext {
  readonly folder: SelectedFolder;
  /** The UIDs that `$` stands for. */
  readonly saved: readonly NumberRange[];
  readonly nowSeconds: number;
}

const daySeconds = 86_400;
const dayColumns = { internal: 'arrival', sent: 'sentDay', saved: 'saved' } as const;

/** Returns the positions of the matching messages, from 0 and ascending. */
export function searchFolder(
  dialogue: Dialogue,
  folder: SelectedFolder,
  key: SearchKey,
  saved: readonly NumberRange[] = [],
): Promise<Uint32Array> {
  return dialogue.edge.searches.search(...engineArguments(dialogue, { folder, saved }, key));
}

export function engineArguments(
  dialogue: Dialogue,
  { folder, saved }: Omit<KeyContext, 'nowSeconds'>,
  key: SearchKey,
): readonly [SearchScope, FolderView, Condition] {
  const { mailboxId, folderId, uidValidity, uids } = folder;
  return [
    { mailboxId, user: requireAccount(dialogue).principal.id, check: () => dialogue.rest() },
    { folderId, uidValidity, uids, flagsAt: (at) => folder.flagsAt(at + 1) },
    conditionOf(key, { folder, saved, nowSeconds: Math.floor(dialogue.edge.clock.nowMs() / 1_000) }),
  ];
}

function conditionOf(key: SearchKey, context: KeyContext): Condition {
  const { folder, saved, nowSeconds } = context;
  switch (key.kind) {
    case 'all':
      return { kind: 'and', conditions: [] };
    case 'and':
    case 'or':
      return { kind: key.kind, conditions: key.keys.map((each) => conditionOf(each, context)) };
    case 'not':
      return { kind: 'not', condition: conditionOf(key.key, context) };
    case 'recent':
      return { kind: 'position', test: (at) => folder.isRecent(at + 1) };
    case 'modSeq':
      return { kind: 'position', test: (at) => folder.modSeqAt(at + 1) >= key.modSeq };
    case 'sequence':
    case 'uid': {
      if (key.set.isSaved) return { kind: 'position', test: (at) => hasNumber(saved, folder.uidAt(at + 1)) };
      const named = folder.numbersIn(key.set.ranges, key.kind);
      return { kind: 'position', test: (at) => hasNumber(named, at + 1) };
    }
    case 'date':
      return dayRange(key);
    // RFC 5032 §2: a message of exactly that age matches both keys.
    case 'older':
      return { kind: 'range', column: 'arrival', min: -Infinity, max: nowSeconds - key.seconds };
    case 'younger':
      return { kind: 'range', column: 'arrival', min: nowSeconds - key.seconds, max: Infinity };
    case 'larger':
      return { kind: 'range', column: 'size', min: key.sizeBytes + 1, max: Infinity };
    case 'smaller':
      return { kind: 'range', column: 'size', min: 0, max: key.sizeBytes - 1 };
    case 'body':
      return { kind: 'text', fields: ['content'], text: key.text };
    case 'text':
      return { kind: 'text', fields: ['content', 'header'], text: key.text };
    default:
      return key;
  }
}

function dayRange({ of, is, day }: SearchKey & { readonly kind: 'date' }): Condition {
  const length = of === 'sent' ? 1 : daySeconds;
  const start = day * length;
  const max = { before: start - 1, on: start + length - 1, since: Infinity }[is];
  return { kind: 'range', column: dayColumns[of], min: is === 'before' ? -Infinity : start, max };
}
