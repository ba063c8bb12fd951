/** XML helpers for mail client setup. */

export const xml = (root: string): string => `<?xml version="1.0" encoding="UTF-8"?>\n${root}\n`;

/** @param content text, which is escaped, or elements, which are not */
export function element(
  name: string,
  attributes: Readonly<Record<string, string>>,
  content: string | readonly string[],
): string {
  const words = Object.entries(attributes).map(([key, value]) => ` ${key}="${escaped(value)}"`);
  const inner = typeof content === 'string' ? escaped(content) : `\n${content.join('\n')}\n`;
  return `<${name}${words.join('')}>${inner}</${name}>`;
}

/** The word in the first element of that name, which holds nothing else; null when there is none. */
export function textOf(document: string, name: string): string | null {
  // No blank in the word: where one could belong to either side, a request full of them would be tried for minutes.
  const found = new RegExp(`<(?:\\w+:)?${name}>\\s*([^<>\\s]{1,400})\\s*</`).exec(document)?.[1];
  return found === undefined ? null : found.replace(/&(\w+);/g, (whole, entity: string) => entities[entity] ?? whole);
}

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

const escaped = (text: string): string => text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
