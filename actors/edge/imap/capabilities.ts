/** The capabilities advertised in each session state (RFC 9051 §6.1.1). */
import { bearerMechanisms } from '../listener/sasl-bearer.ts';
import type { Dialogue } from './dialogue.ts';

const always = ['IMAP4rev2', 'IMAP4rev1', 'LITERAL+', 'SASL-IR', 'ID', 'ENABLE'];

const afterLogin = [
  ...['IDLE', 'NAMESPACE', 'UNSELECT', 'UIDPLUS', 'MOVE', 'CHILDREN', 'SPECIAL-USE', 'CREATE-SPECIAL-USE'],
  ...['REPLACE', 'METADATA', 'NOTIFY', 'SAVEDATE', 'PARTIAL'],
  ...['LIST-EXTENDED', 'LIST-STATUS', 'STATUS=SIZE', 'ESEARCH', 'SEARCHRES', 'CONDSTORE', 'QRESYNC', 'BINARY'],
  ...['MULTIAPPEND', 'OBJECTID', 'UTF8=ACCEPT', 'QUOTA', 'QUOTA=RES-STORAGE', 'MULTISEARCH'],
  ...['SORT', 'SORT=DISPLAY', 'ESORT', 'THREAD=REFERENCES', 'THREAD=REFS', 'THREAD=ORDEREDSUBJECT', 'WITHIN'],
  ...['PREVIEW', 'ACL', 'RIGHTS=texk'],
];

export function capabilitiesOf(dialogue: Dialogue): string {
  const { account, edge, canStartTls, takesPasswords, isCompressed } = dialogue;
  const mechanisms = ['PLAIN', 'LOGIN', ...bearerMechanisms(edge.core)].map((name) => `AUTH=${name}`);
  const own =
    account === null
      ? [...(canStartTls ? ['STARTTLS'] : []), ...(takesPasswords ? mechanisms : ['LOGINDISABLED'])]
      : [...afterLogin, `APPENDLIMIT=${edge.limits.messageBytesMax}`, ...(isCompressed ? [] : ['COMPRESS=DEFLATE'])];
  return [...always, ...own].join(' ');
}
