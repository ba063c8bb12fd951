/** Converts errors to `NO [CODE] text` or `BAD text` (RFC 9051 §7.1). */
import { OperationError } from '../../../runtime/base/errors.ts';
import { Refusal } from './dialogue.ts';
import { BadCharset, BadMailboxName, BadSyntax } from '../../mail/bad-syntax.ts';

const codes: ReadonlyMap<string, string> = new Map([
  ['noSuchFolder', 'NONEXISTENT'],
  ['folderExists', 'ALREADYEXISTS'],
  ['folderHasChildren', 'HASCHILDREN'],
  ['badFolderName', 'CANNOT'],
  ['inboxStays', 'CANNOT'],
  ['badSpecialUse', 'USEATTR'],
  ['badFlag', 'CANNOT'],
  ['tooManyFolders', 'LIMIT'],
  ['tooManySubscriptions', 'LIMIT'],
  ['tooMuchDeletedMail', 'LIMIT'],
  ['tooManyFlags', 'LIMIT'],
  ['tooManyToSort', 'LIMIT'],
  ['ownerRights', 'CANNOT'],
  ['tooManyGrantees', 'LIMIT'],
  ['tooManyFolderRights', 'LIMIT'],
  ['tooManyChanges', 'LIMIT'],
  ['tooManyShares', 'LIMIT'],
  ['tooMuchMetadata', 'METADATA TOOMANY'],
  ['featureOff', 'UNAVAILABLE'],
  ['folderSpent', 'LIMIT'],
  ['overQuota', 'OVERQUOTA'],
  ['noSuchMailbox', 'UNAVAILABLE'],
  ['busy', 'INUSE'],
  // Somebody has removed the message, which this session is told next.
  ['bodyMissing', 'EXPUNGEISSUED'],
  ['bodyDamaged', 'CORRUPTION'],
  ['internal', 'SERVERBUG'],
]);

/** `NO …` or `BAD …`; null for what nobody foresaw. */
export function failureText(error: unknown): string | null {
  if (error instanceof BadCharset) return `NO [BADCHARSET (UTF-8 US-ASCII)] ${printable(error.message)}`;
  if (error instanceof BadMailboxName) return no('CANNOT', error.message);
  if (error instanceof BadSyntax) return `BAD ${printable(error.message)}`;
  if (error instanceof Refusal) return no(error.code, error.message);
  if (!(error instanceof OperationError)) return null;
  return no(codes.get(error.code) ?? (error.transient ? 'UNAVAILABLE' : null), error.message);
}

const no = (code: string | null, text: string): string => `NO ${code === null ? '' : `[${code}] `}${printable(text)}`;

/** Others made it: nothing in it may end the line or begin a code. */
function printable(text: string): string {
  const plain = text.replace(/[^\x20-\x7e]/g, '?').trimStart();
  const sentence = plain.charAt(0).toUpperCase() + plain.slice(1);
  return sentence.startsWith('[') ? `(${sentence})` : sentence;
}
