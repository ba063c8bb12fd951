/** After a promotion: every shard works and reaches every other, each mailbox takes mail, and has once what it must have. */
import { hash } from 'node:crypto';
import { shardOf } from '../../../runtime/actor/shard.ts';
import type { Edge } from '../clients/edge.ts';
import { readMailbox } from '../clients/imap-client.ts';
import { probes } from '../clients/probe-actor.ts';
import { addressOf, asOperator, mailboxIdOf } from '../clients/setup.ts';
import { handIn } from '../clients/smtp-client.ts';
import { checkBodies } from '../final-check.ts';
import type { SentMail } from '../oracle/mail-ledger.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { KeptLedger } from './kept-ledger.ts';

const attemptsMax = 4;

/** One for each mailbox, and one for all, which goes by a spool. */
export async function sendNewMails(world: SimWorld, edge: Edge): Promise<readonly SentMail[]> {
  const all = Array.from({ length: world.plan.mix.mailboxes }, (_, i) => i);
  const mails: SentMail[] = [];
  for (const to of [...all.map((i) => [i]), all]) {
    const bytes = new Uint8Array(Buffer.from(`Message-ID: <new.${to.join('.')}@sim.example>\r\n\r\nnew\r\n`));
    const mail = world.oracle.mails.enter({
      body: { hash: hash('sha256', bytes, 'base64url'), sizeBytes: bytes.length },
      hasMessageId: true,
      flags: [],
      report: null,
      sender: addressOf(0),
      mailboxIds: to.map(mailboxIdOf),
      remote: [],
    });
    await handIn(world, edge, edge.random, mail, to.map(addressOf), bytes, attemptsMax);
    if (mail.outcome !== 'accepted') world.oracle.fail(`mail ${mail.number} is not taken after the promotion`);
    mails.push(mail);
  }
  return mails;
}

/** From each shard to each: a channel whose ends do not fit swallows its notice, or holds it for ever. */
export async function sendNotices(world: SimWorld, edge: Edge): Promise<void> {
  const to = probeOfEachShard(world);
  for (const [shard, key] of to.entries())
    await edge.core.ask(probes.ref(key), { kind: 'tell', token: `${shard}`, to, isFrail: false }, asOperator);
}

export async function checkNotices(world: SimWorld, edge: Edge): Promise<void> {
  const keys = probeOfEachShard(world);
  for (const [target, key] of keys.entries()) {
    const tokens = await edge.core.query(probes.ref(key), { kind: 'tokens' } as const, asOperator);
    for (const source of keys.keys()) {
      const times = tokens[`told ${source}`] ?? 0;
      if (times !== 1) world.oracle.fail(`a notice from shard ${source} came to shard ${target} ${times} times`);
    }
  }
}

export async function checkMailboxes(
  world: SimWorld,
  edge: Edge,
  kept: KeptLedger,
  newMails: readonly SentMail[],
): Promise<void> {
  const { oracle, plan } = world;
  for (let i = 0; i < plan.mix.mailboxes; i++) {
    const mailboxId = mailboxIdOf(i);
    const { messages } = await readMailbox(edge, mailboxId);
    await checkBodies(world, edge, messages);
    for (const mail of oracle.mails.all) {
      const fail = (text: string): void => oracle.fail(`mailbox ${mailboxId}: mail ${mail.number} ${text}`);
      const copies = messages.filter(({ body }) => body.hash === mail.body.hash);
      const isMeant = mail.mailboxIds.includes(mailboxId);
      // That ledger remembers the UIDs which the lost nodes gave out.
      for (const copy of copies) oracle.box(mailboxId).placed(mail, copy);
      if (copies.length > 1) fail('is there twice');
      if (copies.length > 0 && mail.outcome === 'refused') fail('was refused and is there');
      if (!isMeant || mail.outcome !== 'accepted') continue;
      const whyOlder = plan.regions === null ? kept.whyOwed(mail, mailboxId) : 'with durability regions';
      const why = newMails.includes(mail) ? 'came after the promotion' : whyOlder;
      if (why !== null && copies.length === 0) fail(`was accepted, ${why}, and is not there`);
      if (why !== null) world.count('copies owed');
      else world.count(copies.length === 0 ? 'copies lost with nodes' : 'copies kept, not owed');
    }
  }
}

function probeOfEachShard({ plan: { shardCount } }: SimWorld): readonly string[] {
  return Array.from({ length: shardCount }, (_, shard) => {
    for (let i = 0; ; i++) if (shardOf(probes.kind, `p${i}`, shardCount) === shard) return `p${i}`;
  });
}
