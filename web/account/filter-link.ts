/** Reads the link that the webmail makes for a message. Any site can make such a link, so it only proposes conditions, and no action. */
import type { FilterCondition } from '../../actors/edge/http/self-service/shapes.ts';

export type Suggestion = FilterCondition & { readonly text: string };

export interface FilterLink {
  /** The most useful comes first. */
  readonly suggestions: readonly Suggestion[];
  /** A path within the webmail. */
  readonly back: string | null;
}

export function parseFilterLink(fragment: string): FilterLink {
  const values = new URLSearchParams(fragment.replace(/^#/, ''));
  const suggestions = (['list', 'from', 'subject'] as const).flatMap((field): Suggestion[] => {
    const text = (values.get(field) ?? '').replace(/\p{Cc}/gu, ' ').trim();
    const cut = text.slice(0, 200).replace(/\p{Cs}$/u, '');
    return cut === '' ? [] : [{ field, test: field === 'from' && cut === text ? 'is' : 'contains', text: cut }];
  });
  const back = values.get('back') ?? '';
  return { suggestions, back: /^\/mail(?:\/[\w-]+)*\/?(?:\?|$)/.test(back) ? back : null };
}
