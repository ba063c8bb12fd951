/** GETQUOTA, GETQUOTAROOT and SETQUOTA (RFC 9208): a mailbox has one quota, over all of its folders. */
import { mailboxes } from '../../../mailbox/protocol.ts';
import { command, type Dialogue, Refusal, requireAccount } from '../dialogue.ts';
import { requireFolder } from '../folder-names.ts';
import { formatMailboxName } from '../syntax/response.ts';

export const getQuota = command({
  needs: 'login',
  parse: (reader) => reader.astring(),
  async run(dialogue, root) {
    if (root !== '') throw new Refusal('NONEXISTENT', 'No such quota root; the only root is ""');
    await tellQuota(dialogue);
  },
});

export const getQuotaRoot = command({
  needs: 'login',
  parse: (reader) => reader.mailboxName(),
  async run(dialogue, name) {
    await requireFolder(dialogue, name);
    dialogue.untagged(`QUOTAROOT ${formatMailboxName(name, dialogue.hasUtf8)} ""`);
    await tellQuota(dialogue);
  },
});

export const setQuota = command({
  needs: 'login',
  parse(reader) {
    reader.astring();
    reader.space();
    reader.listOf(() => {
      reader.atom();
      reader.space();
      reader.number();
    }, true);
  },
  run() {
    throw new Refusal('NOPERM', 'Only an operator can set quotas, with "ringpost mailbox quota"');
  },
});

async function tellQuota(dialogue: Dialogue): Promise<void> {
  const ref = mailboxes.ref(requireAccount(dialogue).facts.mailboxId);
  const { usedBytes, quotaBytes } = await dialogue.edge.core.query(ref, { kind: 'summary' }, dialogue.options);
  // RFC 9208 §5.1: in units of 1,024 bytes.
  const used = Math.ceil(usedBytes / 1024);
  dialogue.untagged(`QUOTA "" (${quotaBytes === 0 ? '' : `STORAGE ${used} ${Math.floor(quotaBytes / 1024)}`})`);
}
