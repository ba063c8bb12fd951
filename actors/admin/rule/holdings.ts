/** What happens to the rules that name an address or a domain when it is renamed or removed. */
import { isDeepStrictEqual } from 'node:util';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { type Condition, mailRules, type Rule, ruleLimits } from '../../delivery/rules/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { seesDomain } from '../access/scope.ts';
import type { AdminContext } from '../admin-context.ts';
import { query } from '../directory.ts';
import { type Holding, type Item, listIfOn, runIfOn } from '../life-cycle/holding.ts';
import { changeRules, hasTarget, namesGroups, rulesSince, visibleScopes } from './rule-admin.ts';

const scopesAtOnce = 8;

const labelOf = ({ name, domain }: Rule): string => `"${name}" of ${domain ?? 'the server'}`;

/** Edits the rules of all scopes, whichever the caller sees. Returns the notes on those that it sees. */
async function editAll(
  context: AdminContext,
  edit: (rule: Rule) => Rule,
  note?: (changed: Rule) => string,
): Promise<string[]> {
  const index = await query(context, mailRules, { kind: 'index' });
  const notes = await mapBounded(index, scopesAtOnce, async ([scope]) => {
    let changed: readonly Rule[] = [];
    await changeRules(context, scope, 'reduce', (before) => {
      const rules = before.map(edit);
      changed = rules.filter((rule, at) => !isDeepStrictEqual(rule, before[at]));
      return rules;
    });
    return note !== undefined && seesDomain(context.caller, scope) ? changed.map(note) : [];
  });
  return notes.flat();
}

/**
 * A removed group counts as empty: an exception for it goes, and a rule that needs it is switched off. So is a rule that would have
 * no action left. Such a rule keeps the address, and cannot be switched on while that does not exist.
 */
function without(rule: Rule, isGone: (address: string) => boolean): Rule {
  let canAct = true;
  const conditions = rule.conditions.flatMap((condition): Condition[] => {
    if (!namesGroups(condition)) return [condition];
    const values = condition.values.filter((group) => !isGone(group));
    if (values.length > 0) return [{ ...condition, values }];
    if (condition.isNegated) return [];
    canAct = false;
    return [condition];
  });
  const actions = rule.actions.filter((action) => !hasTarget(action) || !isGone(action.address));
  const mode = canAct && actions.length > 0 ? rule.mode : 'off';
  return { ...rule, conditions, actions: actions.length > 0 ? actions : rule.actions, mode };
}

const forget = (context: AdminContext, isGone: (address: string) => boolean): Promise<string[]> =>
  editAll(
    context,
    (rule) => without(rule, isGone),
    (rule) => `The rule ${labelOf(rule)} named it, and ${rule.mode === 'off' ? 'is now off' : 'continues without it'}.`,
  );

/** Takes addresses out of all rules, so that their next owner gets no copies and no exceptions. Returns notes for the operator. */
export const leaveRules = runIfOn(rulesSince, (context, { addresses }: { readonly addresses: readonly string[] }) =>
  forget(context, (address) => addresses.includes(address)),
);

/** A condition keeps the old address too, which may stay as an alias. One domain does not learn the addresses of another. */
function renamed(rule: Rule, from: string, to: string): Rule {
  const isOwn = rule.domain === null || [from, to].every((address) => domainOfAddress(address) === rule.domain);
  const conditions = rule.conditions.map((condition) => {
    if (!isOwn || (condition.kind !== 'sender' && condition.kind !== 'recipient')) return condition;
    const { values } = condition;
    const pattern = (address: string): string => address.replace(/[*?\\]/g, '\\$&');
    return values.includes(from) && !values.includes(pattern(to))
      ? { ...condition, values: [...values, pattern(to)] }
      : condition;
  });
  const actions = rule.actions.map((action) =>
    hasTarget(action) && action.address === from ? { ...action, address: to } : action,
  );
  return { ...rule, conditions, actions };
}

async function rulesNaming(context: AdminContext, addresses: readonly string[]): Promise<Rule[]> {
  const scopes = await mapBounded(await visibleScopes(context), scopesAtOnce, (scope) =>
    query(context, mailRules, { kind: 'scope', scope }),
  );
  const namedBy = ({ conditions, actions }: Rule): string[] => [
    ...conditions.flatMap((each) => (each.kind === 'sender' || each.kind === 'recipient' ? each.values : [])),
    ...actions.filter(hasTarget).map(({ address }) => address),
  ];
  return scopes.flatMap(({ rules }) =>
    rules.filter((rule) => namedBy(rule).some((address) => addresses.includes(address))),
  );
}

export const ruleHolding: Holding = {
  kind: 'rules',
  title: 'Mail rules',
  group: 'addresses',
  bound: `${ruleLimits.rulesPerScope} for the server and for each domain. Only an operator can add one.`,
  list: listIfOn(rulesSince, async (context, { addresses }) =>
    (await rulesNaming(context, addresses))
      .filter(({ mode }) => mode !== 'off')
      .map((rule): Item => ({ id: `${rule.domain ?? ''}/${rule.name}`, label: labelOf(rule) })),
  ),
  secure: { unchanged: 'Only an operator can add one.' },
  offboard: { unchanged: 'They belong to the server or the domain.' },
  rename: {
    effect: 'Copies and redirects go to the new address, and conditions name both.',
    run: runIfOn(rulesSince, (context, { oldAddress, address }) =>
      editAll(context, (rule) => renamed(rule, oldAddress, address)),
    ),
  },
  remove: {
    effect: 'Ends the copies and redirects to it. A rule without another action is switched off.',
    run: leaveRules,
  },
  removeDomain: {
    effect: 'Deletes those of the domain, and takes its targets and groups out of the others.',
    run: runIfOn(rulesSince, async (context, domain) => {
      await changeRules(context, domain, 'reduce', () => []);
      return await forget(context, (address) => domainOfAddress(address) === domain);
    }),
  },
  restore: { unchanged: 'Not restored.' },
  inherited: runIfOn(rulesSince, async (context, address) =>
    (await rulesNaming(context, [address])).map((rule) => `The rule ${labelOf(rule)} already names this address.`),
  ),
};
