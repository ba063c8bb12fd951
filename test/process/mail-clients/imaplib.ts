/** Python's imaplib, which knows IMAP4rev1 and little else: what old programs do. */
import { expectDone } from '../../../drill/harness/process-command.ts';
import { testPassword } from '../../../drill/harness/process-mailboxes.ts';
import { account, type ClientWorld, runClient } from './world.ts';

const script = `
import imaplib, ssl, sys
port, certificate, user, password = sys.argv[1:]
def ok(answer):
    kind, data = answer
    assert kind == 'OK', answer
    return data
box = imaplib.IMAP4('localhost', int(port))
ok(box.starttls(ssl.create_default_context(cafile=certificate)))
ok(box.login(user, password))
assert b'INBOX' in b''.join(ok(box.list()))
assert ok(box.select('INBOX')) == [b'10']
assert ok(box.search(None, 'SUBJECT', '"mail 1"')) == [b'1 10'], 'a part of the subject'
assert ok(box.search(None, 'UNSEEN', 'TEXT', '"is MAIL 7"')) == [b'7']
head, text = ok(box.fetch('7', '(FLAGS RFC822.SIZE BODY[TEXT])'))[0]
assert text == b'This is mail 7.\\r\\n.\\r\\n', text
assert b'\\\\Seen' in b''.join(x for x in ok(box.fetch('7', '(FLAGS)')))
body = ok(box.fetch('3', '(BODYSTRUCTURE ENVELOPE)'))[0]
assert b'"TEXT" "PLAIN"' in body.upper() and b'"mail 3"' in body, body
ok(box.append('Drafts', '\\\\Draft', imaplib.Time2Internaldate(1e9), b'Subject: a draft\\r\\n\\r\\nnot done\\r\\n'))
ok(box.create('"T&APw-ten/2026"'))
ok(box.copy('2:3', '"T&APw-ten/2026"'))
ok(box.store('2:3', '+FLAGS', '(\\\\Deleted)'))
# Each number is that of its moment: from the front 2 and 2, from the back 3 and 2.
assert ok(box.expunge()) in ([b'2', b'2'], [b'3', b'2'])
assert ok(box.search(None, 'ALL')) == [b'1 2 3 4 5 6 7 8']
ok(box.select('"T&APw-ten/2026"'))
assert [x.split(b'"')[1] for x in ok(box.fetch('1:*', '(ENVELOPE)')) if b'"mail' in x]
ok(box.close())
ok(box.delete('"T&APw-ten/2026"'))
ok(box.status('Drafts', '(MESSAGES UIDNEXT UIDVALIDITY UNSEEN)'))
box.logout()
`;

export async function imaplib(world: ClientWorld): Promise<void> {
  const address = await account(world, 'imaplib', 10);
  const port = String(world.nodes[1].portOf('imap'));
  expectDone(await runClient('python3', ['-c', script, port, world.certificatePath, address, testPassword]), 'imaplib');
}
