/**
 * Remembers the organiser that an imported meeting had on its former server. Colleagues who attend can hold it under that one, also
 * from a later import of their own, and must still get each change (RFC 5546 §3.2.2.4).
 *
 * Any user can claim a meeting in a file. So a user's claim does not reach a copy that the former organiser maintains by mail.
 */
import { collectionsOf, type Memo } from '../../user-data/collections/protocol.ts';
import { digestOf, type SchedulingContext } from './message.ts';
import { copyOf, historyOf } from './stored.ts';

export interface Adoption {
  /** '' if the former organiser had no address. */
  readonly formerOrganiser: string;
  readonly isByOperator: boolean;
}

export async function adoptionOf(
  { core, options }: SchedulingContext,
  owner: string,
  uid: string,
): Promise<Memo & { readonly value: Adoption | null }> {
  const memo = await core.query(collectionsOf(owner), { kind: 'memo', key: digestOf('adoption', uid, '') }, options);
  return { ...memo, value: memo.value as Adoption | null };
}

/** Returns the former organiser if the guest's copy still names that one, and may follow the owner instead. */
export async function formerOrganiserAt(
  context: SchedulingContext,
  owner: string,
  guest: string,
  uid: string,
): Promise<string | undefined> {
  const { value: adoption } = await adoptionOf(context, owner, uid);
  if (adoption === null) return undefined;

  const { formerOrganiser, isByOperator } = adoption;
  const copy = await copyOf(context, guest, uid);
  if (copy?.meeting.organiserLine === undefined || copy.meeting.organiser !== formerOrganiser) return undefined;

  const isMaintained = (await historyOf(context, guest, uid, formerOrganiser)).value.receipts.length > 0;
  return isByOperator || !isMaintained ? formerOrganiser : undefined;
}
