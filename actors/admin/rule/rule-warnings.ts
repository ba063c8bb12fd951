/** Describes what a valid rule will probably not do as its author meant. */
import { errorData } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import type { Condition, Rule } from '../../delivery/rules/protocol.ts';
import { type AccountFacts, accounts } from '../../directory/account/protocol.ts';
import { parseAddress } from '../../mail/address.ts';
import { Budget, compileKeyList, octetsOf } from '../../mail/sieve/key-list.ts';
import { seesAddress } from '../access/scope.ts';
import type { AdminContext } from '../admin-context.ts';
import { query, targetOf } from '../directory.ts';
import { withAddresses } from '../life-cycle/walk.ts';
import { hasPatterns, hasTarget, patternOf, plainAddress } from './rule-references.ts';
import { anyOf } from './rule-words.ts';

const readsAtOnce = 16;

const archivesOf = ({ actions }: Rule): string[] =>
  actions.flatMap((action) => (action.kind === 'archive' ? action.address : []));

function missedMail(earlier: Rule, journal: Rule, isBefore: boolean): string[] {
  if (earlier.mode !== 'enforce' || journal.mode === 'off') return [];
  if (!earlier.directions.some((direction) => journal.directions.includes(direction))) return [];
  if (archivesOf(journal).every((address) => archivesOf(earlier).includes(address))) return [];
  const missed = `The rule "${journal.name}" does not archive the mail that "${earlier.name}"`;
  if (earlier.actions.some(({ kind }) => kind === 'reject'))
    return [`${missed} refuses. To archive it, give "${earlier.name}" the same --archive.`];
  return earlier.stops && isBefore ? [`${missed} stops. To archive it, give "${journal.name}" --position 1.`] : [];
}

/** @param rules all of its scope, in their order */
export function warningsOf(rules: readonly Rule[], at: number): string[] {
  const rule = rules[at]!;
  const missed = rules.flatMap((other, index) =>
    index === at ? [] : [...missedMail(other, rule, index < at), ...missedMail(rule, other, at < index)],
  );
  const words = rule.conditions
    .flatMap((condition) => (condition.kind === 'attachmentName' ? condition.values : []))
    .filter((name) => !/[.*?]/.test(name))
    .map((name) => `"${name}" matches only a file with exactly that name. For the extension, write .${name}.`);
  const hasEscape = rule.actions.some((action) => action.kind === 'footer' && action.text.includes('\\n'));
  const escape = 'The footer has the characters \\n, which are sent as they are. For several lines, use --footer-file.';
  return [...missed, ...words, ...(hasEscape ? [escape] : [])];
}

async function accountAt(context: AdminContext, pattern: string): Promise<AccountFacts | null> {
  const address = plainAddress(pattern);
  if (address === null || !seesAddress(context.caller, address)) return null;
  const target = await targetOf(context, parseAddress(address));
  return target?.type === 'mailbox' ? await query(context, accounts.ref(target.accountId), { kind: 'facts' }) : null;
}

async function missedAddresses(context: AdminContext, condition: Condition): Promise<string[]> {
  if (!hasPatterns(condition)) return [];
  const { kind, values, isNegated } = condition;
  const matches = compileKeyList('matches', values, new Budget());
  if (typeof matches === 'string') return [];

  const flag = `--${isNegated ? 'unless-' : ''}${kind === 'sender' ? 'from' : 'to'}`;
  const isMissed = (address: string): boolean => matches([octetsOf(address)], new Budget()) !== true;
  const warnings = await mapBounded(values, readsAtOnce, async (value) => {
    const account = await accountAt(context, value);
    // All that an account sends matches its primary address.
    if (account?.exists !== true || (kind === 'sender' && !isMissed(account.address))) return [];
    const { addresses } = await withAddresses(context, account);
    const missed = addresses.filter((address) => seesAddress(context.caller, address) && isMissed(address));
    if (missed.length === 0) return [];
    return [
      `The condition on ${value} does not cover ${anyOf(missed)} of the same account. For all its addresses, use ${flag}-account.`,
    ];
  });
  return warnings.flat();
}

/** The warnings that need the directory. A failure is one of them, because the rule is already stored. */
export async function addressWarnings(context: AdminContext, { mode, conditions, actions }: Rule): Promise<string[]> {
  if (mode === 'off') return [];
  const warnings: string[] = [];
  try {
    for (const condition of conditions) warnings.push(...(await missedAddresses(context, condition)));
    for (const { kind, address } of actions.filter(hasTarget))
      if ((await accountAt(context, patternOf(address)))?.enabled === false)
        warnings.push(
          `The rule ${kind}s to the disabled account ${address}. "ringpost account show" lists who can read its mail.`,
        );
  } catch (error) {
    warnings.push(`The addresses of the rule were not checked (${errorData(error).code}).`);
  }
  return warnings;
}
