/** Matches the addresses that people have typed, in any case and with any detail, against those of an account or a group. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { type Address, isHostable, parseAddress, splitDetail } from '../../mail/address.ts';
import { targetsAmong } from '../account/address-scan.ts';
import type { AdminContext } from '../admin-context.ts';
import { addressIn, domainPolicy, targetOf } from '../directory.ts';
import type { AddressMove } from './holding.ts';

function parsedOrNull(text: string): Address | null {
  try {
    return parseAddress(text);
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}

/** Returns the texts whose mail goes to one of `names`. */
export async function textsNaming(
  context: AdminContext,
  texts: readonly string[],
  names: readonly string[],
): Promise<string[]> {
  const byAddress = Map.groupBy(new Set(texts), (text) => parsedOrNull(text)?.normalised ?? '');
  return (await targetsAmong(context, [...byAddress.keys()], names)).flatMap((address) => byAddress.get(address)!);
}

/** Returns the new spelling of each text that the move affects. A detail stays if it leads to the same owner. */
export async function respell(
  context: AdminContext,
  texts: readonly string[],
  { names, to }: AddressMove,
): Promise<Map<string, string>> {
  const separatorOf = async ({ domain }: Address): Promise<string | null> =>
    (await domainPolicy(context, domain))?.detailSeparator ?? null;
  const owner = parseAddress(to);
  const spellings = new Map<string, string>();
  for (const text of await textsNaming(context, texts, names)) {
    spellings.set(text, to);
    const old = parseAddress(text);
    if (names.includes(old.normalised)) continue;

    const separator = await separatorOf(owner);
    if (separator === null || owner.local.includes(separator)) continue;
    const { detail } = splitDetail(old.local, await separatorOf(old));
    const detailed = addressIn(`${owner.local}${separator}${detail}`, owner.domain);
    if (isHostable(detailed) && (await targetOf(context, detailed)) === null) spellings.set(text, detailed.normalised);
  }
  return spellings;
}
