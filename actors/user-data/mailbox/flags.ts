/** Changing flags: IMAP STORE with UNCHANGEDSINCE (RFC 9051 §6.4.6, RFC 7162 §3.1.3). */
import { type BodyRef, type Continue, ContinueAhead, type Turn } from '../../../runtime/actor/actor.ts';
import { distinct, flaggedPerTurnMax, runBulk } from './bulk.ts';
import { combineFlags, normaliseFlags } from './flag-names.ts';
import { isTeachingItem, type MayTeach, meaningOfAnswer, teach } from './lessons.ts';
import { changeFlagsOf } from './messages.ts';
import { openMailbox } from './open-mailbox.ts';
import {
  allRights,
  type MailboxAnswers,
  type MailboxCommand,
  mayChangeFlag,
  permittedFlags,
  type Uid,
} from './protocol.ts';
import { type FlagFields, flagFields, type MessageRow, messageKey } from './rows.ts';

/** UIDs that are not there are passed over (RFC 9051 §6.4.9), and a message that has the flags already is not changed. */
export function setFlags(
  turn: Turn,
  command: MailboxCommand & { readonly kind: 'setFlags' } & MayTeach,
): MailboxAnswers['setFlags'] | Continue<MailboxCommand> {
  const { folderId, unchangedSince } = command;
  const box = openMailbox(turn);
  const folder = box.folder(folderId);
  const flagsAfter = flagChangeOf(command);
  const progress = command.progress ?? { at: 0, changed: [], modified: [] };
  const uids = command.progress === undefined ? distinct(command.uids) : command.uids;
  const answered: BodyRef[] = [];
  const step = (item: number): number => {
    const uid = uids[item] as Uid;
    const row = turn.open<FlagFields>(messageKey(folderId, uid), flagFields);
    if (row === undefined) return 0;
    const message = row.fields;
    if (unchangedSince !== null && message.modSeq > unchangedSince) {
      progress.modified.push(uid);
      return 0;
    }
    const flags = flagsAfter(message.flags);
    if (flags === null) return 0;
    changeFlagsOf(box, folder, uid, row, flags);
    progress.changed.push(uid);
    const isNewlyAnswered = flags.includes('\\Answered') && !message.flags.includes('\\Answered');
    if (isNewlyAnswered && isTeachingItem(item, uids.length))
      answered.push(turn.get<MessageRow>(messageKey(folderId, uid))!.body);
    // The message and its row in the feed both have the flags.
    return flags.reduce((bytes, flag) => bytes + 2 * flag.length, row.sizeBytes);
  };
  const at = runBulk(turn, progress.at, uids.length, step, flaggedPerTurnMax);
  if (command.teaches === true && answered.length > 0) teach(box, meaningOfAnswer(box, folder), answered);
  box.save();
  if (at < uids.length) return new ContinueAhead<MailboxCommand>({ ...command, uids, progress: { ...progress, at } });
  return { changed: progress.changed, modified: progress.modified, modSeq: box.head.modSeq };
}

type FlagChange = (had: readonly string[]) => readonly string[] | null;

/** The result remembers its last call, because neighbouring messages mostly have the same flags. */
function flagChangeOf({ mode, flags, rights = allRights }: MailboxCommand & { readonly kind: 'setFlags' }): FlagChange {
  const given = normaliseFlags(permittedFlags(rights, flags));
  const isPartial = mode === 'replace' && rights !== allRights;
  let before: readonly string[] | undefined;
  let after: readonly string[] | null = null;
  return (had) => {
    if (before?.length === had.length && before.every((flag, at) => flag === had[at])) return after;

    const wanted = isPartial ? [...given, ...had.filter((flag) => !mayChangeFlag(rights, flag))] : given;
    after = combineFlags(had, mode, wanted);
    before = had;
    return after;
  };
}
