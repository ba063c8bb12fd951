/**
 * Orders a condition by cost, and evaluates it in three-valued logic for many messages at once.
 *
 * Each stage of a search judges the tests that it can, and answers `maybe` for the others. Only the messages for which the
 * entire condition is `maybe` go on to the next stage.
 */
import { isHeaderField } from '../document.ts';
import { searchForm } from '../fold.ts';
import type { Condition, HeaderField, TextField } from '../index-types.ts';

export const [no, maybe, yes] = [0, 1, 2];
/** One of the three values for each message. */
export type Verdicts = Uint8Array;

type ConditionOf<Kind extends Condition['kind']> = Extract<Condition, { readonly kind: Kind }>;

/** A test that needs only the view of the folder. */
export type ViewTest = ConditionOf<'flag' | 'folder' | 'position'>;
/** Terms are in `searchForm`. */
export type StringTest =
  | ConditionOf<'emailId' | 'threadId'>
  | { readonly kind: 'column'; readonly field: HeaderField; readonly term: string }
  | { readonly kind: 'text'; readonly field: TextField; readonly term: string }
  /** A header field that has no column. */
  | { readonly kind: 'header'; readonly field: string; readonly term: string };
export type MessageTest = ConditionOf<'range'> | StringTest;
export type Test = ViewTest | MessageTest;

export type Plan =
  | Test
  | { readonly kind: 'and'; readonly plans: readonly Plan[]; readonly cost: number }
  | { readonly kind: 'not'; readonly plan: Plan };

/** Returns a new array. Its values are ignored where `open` is 0. */
export type Judge = (test: Test, open: Uint8Array) => Promise<Verdicts>;

/** `header` comes after `text`, because kept text cannot decide it. */
const costs = { folder: 0, position: 1, flag: 1, range: 2, column: 3, emailId: 3, threadId: 3, text: 4, header: 5 };

export function planOf(condition: Condition): Plan {
  switch (condition.kind) {
    case 'and':
      return allOf(condition.conditions.map(planOf));
    case 'or':
      return anyOf(condition.conditions.map(planOf));
    case 'not':
      return negated(planOf(condition.condition));
    case 'text': {
      const term = searchForm(condition.text);
      return anyOf(condition.fields.map((field) => (term === '' ? allOf([]) : { kind: 'text', field, term })));
    }
    case 'header': {
      const [field, term] = [condition.field.toLowerCase(), searchForm(condition.text)];
      return isHeaderField(field) ? { kind: 'column', field, term } : { kind: 'header', field, term };
    }
    default:
      return condition;
  }
}

const negated = (plan: Plan): Plan => (plan.kind === 'not' ? plan.plan : { kind: 'not', plan });
const anyOf = (plans: readonly Plan[]): Plan => negated(allOf(plans.map(negated)));

function allOf(unordered: readonly Plan[]): Plan {
  const plans = unordered.toSorted((a, b) => costOf(a) - costOf(b));
  return plans.length === 1 ? plans[0]! : { kind: 'and', plans, cost: plans.length === 0 ? 0 : costOf(plans.at(-1)!) };
}

function costOf(plan: Plan): number {
  if (plan.kind === 'not') return costOf(plan.plan);
  return plan.kind === 'and' ? plan.cost : costs[plan.kind];
}

export const isViewTest = (test: Test): test is ViewTest => costs[test.kind] < costs.range;
export const needsOnlyView = (plan: Plan): boolean => costOf(plan) < costs.range;

export function mayNeedBody(plan: Plan): boolean {
  if (plan.kind === 'and') return plan.plans.some(mayNeedBody);
  if (plan.kind === 'not') return mayNeedBody(plan.plan);
  return plan.kind === 'range' ? plan.column === 'hasAttachment' : costOf(plan) >= costs.text;
}

/** Skips a test once the tests before it have decided all `count` messages. */
export function evaluate(plan: Plan, count: number, judge: Judge): Promise<Verdicts> {
  const visit = async (node: Plan, open: Uint8Array): Promise<Verdicts> => {
    if (node.kind === 'not') return invert(await visit(node.plan, open));
    if (node.kind !== 'and') return await judge(node, open);
    const verdicts = open.includes(maybe) ? open.map((each) => (each === no ? no : yes)) : open.slice();
    for (const each of node.plans) {
      if (!verdicts.includes(yes) && !verdicts.includes(maybe)) break;
      keepLower(verdicts, await visit(each, verdicts));
    }
    return verdicts;
  };
  return visit(plan, new Uint8Array(count).fill(yes));
}

// Each loop over messages is a small function of its own, which V8 compiles within the first search.

function invert(verdicts: Verdicts): Verdicts {
  for (let i = 0; i < verdicts.length; i++) verdicts[i] = yes - verdicts[i]!;
  return verdicts;
}

function keepLower(verdicts: Verdicts, others: Verdicts): void {
  for (let i = 0; i < verdicts.length; i++) if (others[i]! < verdicts[i]!) verdicts[i] = others[i]!;
}

/** Returns the positions whose verdict lies between the bounds, ascending. */
export function positionsOf(verdicts: Verdicts, lowest: number, highest = lowest): Uint32Array {
  if (!verdicts.includes(lowest) && !verdicts.includes(highest)) return new Uint32Array(0);
  const positions = new Uint32Array(verdicts.length);
  // For few results, the native search is faster than a loop that V8 has yet to compile.
  const fewMax = lowest === highest ? verdicts.length >> 5 : -1;
  for (let count = 0, at = -1; count <= fewMax; count++) {
    at = verdicts.indexOf(lowest, at + 1);
    if (at < 0) return positions.subarray(0, count);
    positions[count] = at;
  }
  return positions.subarray(0, listPositions(verdicts, lowest, highest, positions));
}

function listPositions(verdicts: Verdicts, lowest: number, highest: number, positions: Uint32Array): number {
  let count = 0;
  for (let at = 0; at < verdicts.length; at++)
    if (verdicts[at]! >= lowest && verdicts[at]! <= highest) positions[count++] = at;
  return count;
}
