/** Adjusts the actor after a restore from a backup, so that clients sync again and nothing is sent or dropped too early. */
import type {
  ActorRestore,
  GivenBack,
  LaterActor,
  LaterRows,
  RestoredActor,
  RestoredRows,
} from '../../../runtime/backup/restore/protocol.ts';
import { dayMs } from '../../../runtime/base/durations.ts';
import { commandLine } from '../../../runtime/cli/advice.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { accountOf, accountTimer, changeAccount } from './account-row.ts';
import { restoreAlarms } from './alarms.ts';
import { allows } from './open-collection.ts';
import { assistantRights, type Grant, type Task } from './protocol.ts';
import { rebuildCollections } from './rebuild.ts';
import { type CollectionRow, detailsKey, type DetailsRow, headKey, type HeadRow } from './rows.ts';
import { withNewEpoch } from './tokens.ts';

/** The time in which the operator can undelete what the backup kept, as for mail. */
const expiryDelayMs = 7 * dayMs;

/** No revocation has reached a collection since its removal. */
const laterGrants = (later: LaterRows, collectionId: number): DetailsRow['grants'] =>
  later.get<DetailsRow>(detailsKey(collectionId))?.grants ?? [{ grantee: 'colleagues', right: 'freeBusy' }];

/** Returns the rights that both grants give. That is the first grant itself if it gives no more than the other. */
function commonGrant(grant: Grant, other: Grant | undefined): Grant {
  const { grantee } = grant;
  if (other === undefined || !allows(other.right, grant.right)) return other ?? { grantee, right: 'none' };
  if (assistantRights.every((name) => other[name] || !grant[name])) return grant;

  const kept = assistantRights.filter((name) => other[name] && grant[name]);
  return { grantee, right: grant.right, ...Object.fromEntries(kept.map((name) => [name, true])) };
}

const laterGrant = (later: LaterRows, collectionId: number, grant: Grant): Grant =>
  commonGrant(
    grant,
    laterGrants(later, collectionId).find(({ grantee }) => grantee === grant.grantee),
  );

/** Ends or lowers the grants that the newer backup lacks, and returns their number. */
async function restrictGrants(actor: RestoredActor, later: LaterActor): Promise<number> {
  let count = 0;
  for await (const { key, value } of actor.rows<DetailsRow>(['d'])) {
    const grants = value.grants
      .map((grant) => laterGrant(later, Number(key[1]), grant))
      .filter(({ right }) => right !== 'none');

    const changed = value.grants.filter((grant) => !grants.includes(grant)).length;
    if (changed > 0) actor.put(key, { ...value, grants } satisfies DetailsRow);
    count += changed;
  }
  return count;
}

async function* givenBackShares(
  actor: RestoredRows,
  later: LaterRows,
  owner: string,
  partyOf: (id: string) => string | undefined,
): AsyncIterable<GivenBack> {
  for await (const { value: collection } of actor.rows<CollectionRow>(['c'])) {
    const { id, type, name } = collection;
    const [word, noun, option] =
      type === 'calendar' ? ['calendar', 'calendar', 'calendar'] : ['contacts', 'address book', 'book'];
    for (const grant of actor.get<DetailsRow>(detailsKey(id))?.grants ?? []) {
      const remaining = laterGrant(later, id, grant);
      if (remaining === grant) continue;

      const { grantee, right: left, getsMail = false, seesPrivate = false } = remaining;
      if (grantee.startsWith('link:')) {
        const text = `${owner}: a revoked link to the calendar ${name} works.`;
        yield { kind: 'calendarLink', text, command: commandLine('calendar unlink', [owner], { calendar: name }) };
        continue;
      }

      const user = grantee === 'colleagues' ? `@${domainOfAddress(owner)}` : partyOf(grantee.replace(/^\w+:/, ''));
      if (user === undefined) continue;

      const command =
        left === 'none'
          ? commandLine(`${word} unshare`, [owner, user], { [option]: name })
          : commandLine(`${word} share`, [owner, user, left === 'freeBusy' ? 'busy' : left], {
              [option]: name,
              'meeting-mail': getsMail,
              'private-events': seesPrivate,
            });
      yield { kind: 'calendarShare', text: `${owner}: ${user} has withdrawn rights on the ${noun} ${name}.`, command };
    }
  }
}

/**
 * @param revise returns the replacement for a waiting task, which the original cluster may have run, or null to keep it
 * @param partyOf returns the address of an account or a group
 */
export const collectionsRestore = (
  revise: (task: Task) => Task | null,
  addressOf = (mailboxId: string): string => mailboxId,
  partyOf = (_id: string): string | undefined => undefined,
): ActorRestore => ({
  compares: [['d']],
  async actor(actor) {
    if (actor.isDamaged) await rebuildCollections(actor);
    await restoreAlarms(actor);

    const head = actor.get<HeadRow>(headKey);
    if (head !== undefined) actor.put(headKey, withNewEpoch(head, `restore ${actor.nowMs}`));

    // It asks for its terms again, because the mailbox may have a hold from a newer backup.
    const { terms } = accountOf(actor);
    const isBeingErased = terms?.isErased === true && !terms.isHeld;
    if (!isBeingErased)
      changeAccount(actor, { terms: null, reportedBytes: null, keptUntilMs: actor.nowMs + expiryDelayMs });
    actor.setTimer(accountTimer, actor.nowMs);

    for await (const { key, value } of actor.rows<Task>(['k'])) actor.put(key, revise(value) ?? value);

    const count = actor.later === undefined ? 0 : await restrictGrants(actor, actor.later);
    const shares = formatPlural(count, 'share or link', 'shares or links');
    if (count > 0)
      actor.later?.carriedOver(`${addressOf(actor.key)}: ${shares} of calendars and contacts ended or reduced.`);
  },
  givenBack: (actor, later) => givenBackShares(actor, later, addressOf(actor.key), partyOf),
});
