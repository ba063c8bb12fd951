/** Changes in the selected folder, as complete untagged responses (RFC 9051 §7.5, RFC 7162 §3.2.10). */
import type { Extension, UpdateOptions, Selection } from './dialogue.ts';
import { formatRanges, rangesOf } from './syntax/sequence-set.ts';

/** Applies the changes to the session's view: from here on the sequence numbers are the new ones. */
export function* updateLines(
  selection: Selection,
  options: UpdateOptions,
  enabled: ReadonlySet<Extension>,
): Iterable<string> {
  const { isNews, withUid = false } = options;
  const { expunged, vanished, exists, flags } = selection.folder.refresh(options);
  if (enabled.has('QRESYNC')) {
    if (vanished.length > 0) yield `* VANISHED ${formatRanges(rangesOf(vanished))}\r\n`;
  } else for (const number of expunged) yield `* ${number} EXPUNGE\r\n`;
  if (exists !== null) yield `* ${exists} EXISTS\r\n`;
  for (const number of flags) {
    if (isNews?.(number) !== false) yield flagsLine(selection, number, withUid || enabled.has('IMAP4REV2'), enabled);
  }
}

/** `* 3 FETCH (UID 7 FLAGS (\Seen) MODSEQ (12))`. RFC 7162 §3.1: with CONDSTORE it always has UID and MODSEQ. */
export function flagsLine(
  { folder, flags }: Selection,
  number: number,
  withUid: boolean,
  enabled: ReadonlySet<Extension>,
): string {
  const hasModSeq = enabled.has('CONDSTORE');
  const uid = withUid || hasModSeq ? `UID ${folder.uidAt(number)} ` : '';
  const modSeq = hasModSeq ? ` MODSEQ (${folder.modSeqAt(number)})` : '';
  const item = flags.item(number);
  return `${flags.takeAnnouncement()}* ${number} FETCH (${uid}${item}${modSeq})\r\n`;
}

/** The response code for the MODSEQ up to which the client has been told every change. */
export const highestModSeqCode = ({ folder }: Selection): string => `[HIGHESTMODSEQ ${folder.highestModSeq}]`;
