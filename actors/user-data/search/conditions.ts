/** Builds and inspects conditions. */
import type { Condition, NumberColumn } from './index-types.ts';

export const allOf = (conditions: readonly Condition[]): Condition => ({ kind: 'and', conditions });
export const not = (condition: Condition): Condition => ({ kind: 'not', condition });
export const flag = (name: string): Condition => ({ kind: 'flag', flag: name });
export const header = (field: string, text: string): Condition => ({ kind: 'header', field, text });
export const range = (column: NumberColumn, min: number, max: number): Condition => ({
  kind: 'range',
  column,
  min,
  max,
});

export const addressFields = ['from', 'to', 'cc', 'bcc'];

/** Leaves out the text field `header`, in which every message has the names of servers and programs. */
export const anywhere = (text: string): Condition => ({
  kind: 'or',
  conditions: [
    ...['subject', ...addressFields].map((field) => header(field, text)),
    { kind: 'text', fields: ['content', 'attachment'], text },
  ],
});

/** Replaces each condition that is no operator. */
export function mapTests(
  condition: Condition,
  replace: (test: Condition, isNegated: boolean) => Condition,
  isNegated = false,
): Condition {
  if (condition.kind === 'not') return not(mapTests(condition.condition, replace, !isNegated));
  if (!('conditions' in condition)) return replace(condition, isNegated);
  return { kind: condition.kind, conditions: condition.conditions.map((each) => mapTests(each, replace, isNegated)) };
}

/** Returns the conditions that are no operators. */
export function testsOf(condition: Condition, isNegated = false): { test: Condition; isNegated: boolean }[] {
  if (condition.kind === 'not') return testsOf(condition.condition, !isNegated);
  if (!('conditions' in condition)) return [{ test: condition, isNegated }];
  return condition.conditions.flatMap((each) => testsOf(each, isNegated));
}

/** Returns the conditions that must all hold. */
export const requiredOf = (condition: Condition): Condition[] =>
  condition.kind === 'and' ? condition.conditions.flatMap(requiredOf) : [condition];

/** Returns the words and phrases to highlight in a header field, or without one in the body. */
export function soughtTexts(condition: Condition, field?: string): string[] {
  const texts = testsOf(condition).flatMap(({ test, isNegated }) => {
    if (isNegated || !('text' in test)) return [];
    return (test.kind === 'header' ? test.field : undefined) === field ? test.text : [];
  });
  return [...new Set(texts)];
}
