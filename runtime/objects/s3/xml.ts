/** Reads the flat XML of S3 listings and errors, which has no attributes or nested elements of the same name. */
const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Returns the raw content of each element with this name. */
export function elements(xml: string, name: string): string[] {
  return [...xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, 'gs'))].map(([, content = '']) => content);
}

/** Returns the text of the first element with this name, or '' if there is none. */
export function textOf(xml: string, name: string): string {
  const [content = ''] = elements(xml, name);
  return content.replaceAll(/&(?:#(x[\da-f]{1,5}|\d{1,6})|(\w+));/gi, (all, code?: string, entity?: string) =>
    code === undefined ? (entities[entity ?? ''] ?? all) : String.fromCodePoint(Number(`0${code}`)),
  );
}
