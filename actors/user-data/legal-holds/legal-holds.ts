/** The actor that lists what the mailboxes report about their holds. */
import type { ActorKind, View } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import type { KeyPart } from '../../../runtime/store/keys.ts';
import type { LegalHoldsAnswers, LegalHoldsProtocol, LegalHoldsQuery, ListedMailbox } from './protocol.ts';
import { anyMailbox, holdsMax } from './protocol.ts';

const entryKey = (mailboxId: string): readonly string[] => ['e', mailboxId];
const heldKey = (mailboxId: string): readonly string[] => ['h', mailboxId];
const sizeKey = ({ sizeBytes, mailboxId }: ListedMailbox): readonly KeyPart[] => ['s', sizeBytes, mailboxId];
const pageMax = 500;

const queries: CommandTable<View, LegalHoldsQuery, LegalHoldsAnswers> = {
  list: (view, { after }) =>
    view.range<ListedMailbox>({ prefix: ['e'], from: entryKey(after), limit: pageMax }).map(({ value }) => value),
  entry: (view, { mailboxId }) => view.get<ListedMailbox>(entryKey(mailboxId)) ?? null,
  held(view) {
    // Concurrent commands, undeletes and restores can pass `holdsMax`.
    const limit = holdsMax + 1_000;
    const ids = view.range({ prefix: ['h'], limit }).map(({ key }) => String(key[1]));
    return ids.length < limit ? ids : [...ids, anyMailbox];
  },
  largestBytes: (view) => Number(view.range({ prefix: ['s'], reverse: true, limit: 1 })[0]?.key[1] ?? 0),
};

export const legalHoldsKind: ActorKind<LegalHoldsProtocol> = {
  kind: 'legal-holds',
  rowVersion: 1,
  command: (turn, command) => runCommand({}, turn, command),
  query: (view, query) => runCommand(queries, view, query),
  notice(turn, notice) {
    if (notice.kind === 'minimums') {
      return notice.exist ? turn.put(heldKey(anyMailbox), true) : turn.delete(heldKey(anyMailbox));
    }
    const { mailboxId, entry } = notice;
    const before = turn.get<ListedMailbox>(entryKey(mailboxId));
    if (before !== undefined)
      for (const key of [entryKey(mailboxId), heldKey(mailboxId), sizeKey(before)]) turn.delete(key);
    if (entry === null) return;
    turn.put(entryKey(mailboxId), entry);
    turn.put(sizeKey(entry), true);
    if (entry.hold !== null && entry.removedMs === null) turn.put(heldKey(mailboxId), true);
  },
};
