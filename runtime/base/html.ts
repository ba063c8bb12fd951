/** Escapes text for HTML that the server writes. The web pages cannot import this file, and use `web/common/safe-text.ts`. */

const entities: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#x27;',
  '`': '&#x60;',
  '=': '&#x3D;',
};

const markup = { anywhere: /[&<>"'`=]/g, betweenTags: /[&<>]/g } as const;

/**
 * By default it escapes the same characters as Handlebars, which SES templates rely on. The result is then safe between tags and in a
 * quoted attribute. It does not make a URL, a script or a style safe.
 */
export function escapeHtml(text: string, place: keyof typeof markup = 'anywhere'): string {
  return text.replace(markup[place], (character) => entities[character]!);
}
