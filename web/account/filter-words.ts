/** The words for the parts of a filter, in the editor and in the list. */
import type { FilterAction, FilterCondition, FilterRule } from '../../actors/edge/http/self-service/shapes.ts';
import { formatNumber } from '../common/format.ts';

export const fieldNames: Readonly<Record<FilterCondition['field'], string>> = {
  from: 'From',
  to: 'To or Cc',
  subject: 'Subject',
  list: 'Mailing list',
  body: 'Message text',
  size: 'Size',
};

export const testNames: Readonly<Record<FilterCondition['test'], string>> = {
  contains: 'contains',
  lacks: 'does not contain',
  is: 'is',
  startsWith: 'starts with',
  endsWith: 'ends with',
  over: 'is more than',
  under: 'is less than',
};

export const actionNames: Readonly<Record<FilterAction['kind'], string>> = {
  move: 'Move to folder',
  markRead: 'Mark as read',
  flag: 'Flag',
  forward: 'Forward a copy to',
  discard: 'Delete permanently',
};

export function describeCondition(condition: FilterCondition): string {
  const value = condition.field === 'size' ? `${formatNumber(condition.kilobytes)} KB` : `“${condition.text}”`;
  return `${fieldNames[condition.field]} ${testNames[condition.test]} ${value}`;
}

export function describeRule({ match, conditions, actions, stops }: FilterRule): string {
  const tests = conditions.map(describeCondition);
  const steps = actions.map((action) => {
    const name = actionNames[action.kind].toLowerCase();
    if (action.kind === 'move') return `move to “${action.folder}”`;
    return action.kind === 'forward' ? `${name} ${action.address}` : name;
  });
  return `If ${tests.join(match === 'all' ? ' and ' : ' or ')}: ${[...steps, ...(stops ? ['skip later filters'] : [])].join(', ')}.`;
}
