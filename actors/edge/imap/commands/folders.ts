/** CREATE, DELETE, RENAME, SUBSCRIBE and UNSUBSCRIBE (RFC 9051 §6.3.4 to §6.3.8). */
import { mailboxes } from '../../../mailbox/protocol.ts';
import { command, type Command, type Dialogue, Refusal, requireAccount } from '../dialogue.ts';
import { mailboxIdOf, requireFolder } from '../folder-names.ts';
import type { ArgumentReader } from '../syntax/argument-reader.ts';
import { BadSyntax, shown } from '../syntax/bad-syntax.ts';

const refOf = (dialogue: Dialogue) => mailboxes.ref(requireAccount(dialogue).facts.mailboxId);

export const create = command({
  needs: 'login',
  parse(reader) {
    const name = reader.mailboxName();
    return { name, specialUse: reader.take(' ') ? readSpecialUse(reader) : null };
  },
  async run(dialogue, args) {
    const { core } = dialogue.edge;
    const { folderId } = await core.ask(refOf(dialogue), { kind: 'createFolder', ...args }, dialogue.options);
    // RFC 8474 §4.1.
    return `[MAILBOXID (${mailboxIdOf(folderId)})] Created`;
  },
});

/** RFC 6154 §3: `(USE (\Sent))`. */
function readSpecialUse(reader: ArgumentReader): string | null {
  let uses: readonly string[] = [];
  reader.listOf(() => {
    const option = reader.keyword();
    if (option !== 'USE') throw new BadSyntax(`Unknown CREATE option ${shown(option)}; expected USE`);
    reader.space();
    uses = reader.flagList();
  }, true);
  if (uses.length > 1) throw new Refusal('USEATTR', 'A folder can have at most one special use');
  return uses[0] ?? null;
}

export const deleteFolder = command({
  needs: 'login',
  parse: (reader) => reader.mailboxName(),
  async run(dialogue, name) {
    const { folderId } = await requireFolder(dialogue, name);
    await dialogue.edge.core.ask(refOf(dialogue), { kind: 'deleteFolder', folderId }, dialogue.options);
  },
});

export const rename = command({
  needs: 'login',
  parse(reader) {
    const from = reader.mailboxName();
    reader.space();
    return { from, to: reader.mailboxName() };
  },
  async run(dialogue, { from, to }) {
    const { folderId, name } = await requireFolder(dialogue, from);
    if (name === 'INBOX') return await emptyInboxInto(dialogue, to);
    await dialogue.edge.core.ask(refOf(dialogue), { kind: 'renameFolder', folderId, name: to }, dialogue.options);
  },
});

/** RFC 9051 §6.3.6: renaming INBOX moves its messages to a new folder. INBOX and the folders below it stay. */
async function emptyInboxInto(dialogue: Dialogue, name: string): Promise<void> {
  const { core, limits, mirrors } = dialogue.edge;
  const ref = refOf(dialogue);
  const target = await core.ask(ref, { kind: 'createFolder', name, specialUse: null }, dialogue.options);
  const inbox = await mirrors.select(ref.key, 'INBOX');
  if (inbox === null) return;
  const all = Array.from({ length: inbox.messages }, (_, index) => inbox.uidAt(index + 1));
  inbox.close();
  const move = { kind: 'move', folderId: inbox.folderId, toFolderId: target.folderId } as const;
  const options = { ...dialogue.options, timeoutMs: limits.addingMsMax };
  for (let at = 0; at < all.length; at += limits.uidsAskedMax) {
    await core.ask(ref, { ...move, uids: all.slice(at, at + limits.uidsAskedMax) }, options);
  }
  await dialogue.selection?.folder.syncIfPossible();
}

export const subscribe = subscribing('subscribe');
export const unsubscribe = subscribing('unsubscribe');

function subscribing(kind: 'subscribe' | 'unsubscribe'): Command {
  return command({
    needs: 'login',
    parse: (reader) => reader.mailboxName(),
    async run(dialogue, name) {
      await dialogue.edge.core.ask(refOf(dialogue), { kind, name } as const, dialogue.options);
    },
  });
}
