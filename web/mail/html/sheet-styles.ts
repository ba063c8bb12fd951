/** Finds what the style sheet of an inert document says about each element, for places where a sheet cannot go: a quote and the editor. */

const rulesMax = 2_000;
const inlinedCharactersMax = 2_000_000;

const specificityOf = (selector: string): number =>
  [/#/g, /[.[:]/g, /(?:^|[\s>+])[a-z]/gi].reduce((sum, part) => sum * 100 + (selector.match(part)?.length ?? 0), 0);

const rulesIn = (rules: CSSRuleList, view: Window | undefined): CSSRule[] =>
  [...rules].flatMap((rule) =>
    rule instanceof CSSMediaRule && view?.matchMedia(rule.conditionText).matches
      ? rulesIn(rule.cssRules, view)
      : [rule],
  );

/** The declarations that the sheet gives each element, weakest first. Media rules count only if they match in `view`. */
export function sheetStyles(
  root: HTMLElement,
  charactersMax = inlinedCharactersMax,
  view?: Window,
): Map<Element, string> {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(root.querySelector('style')?.textContent ?? '');
  const rules = rulesIn(sheet.cssRules, view)
    .filter((rule) => rule instanceof CSSStyleRule)
    // Such selectors can be slow, and do not split at commas.
    .filter(({ selectorText }) => !/[(~]/.test(selectorText))
    .flatMap(({ selectorText, style }) => selectorText.split(',').map((selector) => ({ selector, css: style.cssText })))
    .slice(0, rulesMax)
    .sort((a, b) => specificityOf(a.selector) - specificityOf(b.selector));
  const styles = new Map<Element, string>();
  let left = charactersMax;
  for (const { selector, css } of rules) {
    if (!CSS.supports(`selector(${selector})`)) continue;
    for (const element of root.querySelectorAll(selector)) {
      if ((left -= css.length + 1) < 0) return styles;
      styles.set(element, (styles.get(element) ?? '') + css);
    }
  }
  return styles;
}
