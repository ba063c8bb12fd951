/**
 * Finds authors who pose as a well-known company. Imitations of the recipient's colleagues and domain need the directory, so
 * `actors/delivery/rules/impersonation/` finds those.
 */
import { firstFieldValue } from '../../../mail/header-fields.ts';
import { type EmailAddress, headerForms } from '../../../mail/header-forms.ts';
import type { Findings } from '../findings.ts';
import { type Domain, domainOf, isLookAlike, shapeOf } from './look-alike-domains.ts';
import type { Hit } from './table.ts';

/** An author as a mail client shows it. */
export interface ShownAuthor {
  readonly name: string;
  readonly address: string;
  readonly domain: Domain;
}

const fieldCharactersMax = 8 * 1024;
const nameCharactersMax = 200;
/** Many honest companies are one letter away from a short brand, such as PayPay. */
const brandTypoCharactersMin = 8;

/** The name, which with `.com` is also the domain, and then how the labels of its other domains start. */
const brands = [
  ['Adobe', 'echosign'],
  ['Amazon', 'aws'],
  ['American Express', 'aexp', 'amex'],
  ['Apple', 'itunes'],
  ['Bank of America', 'bofa'],
  ['Binance'],
  ['Coinbase'],
  ['DHL', 'dpdhl', 'deutschepost'],
  ['DocuSign'],
  ['Dropbox', 'hellosign'],
  ['eBay'],
  ['Facebook', 'meta', 'fb'],
  ['FedEx'],
  ['Google', 'youtube'],
  ['iCloud', 'apple'],
  ['Instagram', 'facebook'],
  ['LinkedIn'],
  ['McAfee'],
  ['Microsoft', 'office', 'azure', 'windows', 'sharepoint', 'xbox'],
  ['Netflix'],
  ['PayPal'],
  ['SharePoint', 'microsoft'],
  ['UPS'],
  ['USPS'],
  ['Wells Fargo'],
  ['Western Union'],
  ['WeTransfer'],
].map(([name = '', ...others]) => {
  const domain = domainOf(`${name.replaceAll(' ', '')}.com`);
  return { name, domain, labels: [domain.label, ...others] };
});
const brandOfShape = new Map(brands.map((brand) => [brand.domain.shape, brand]));

/** Words for a role or a department, which identify no person and no company. */
const genericWords: ReadonlySet<string> = new Set(
  `365 account accounting accounts admin administrator alert alerts billing care center centre chairman chief com contact corp customer
  delivery department desk director executive finance financial founder front gmbh help helpdesk hr human id inc info it llc ltd mail
  manager managing marketing news newsletter no noreply notification notifications office officer online payable payment payments payroll
  president prime receivable reply resources sales security service services support system team tech technical test the user`.split(
    /\s+/,
  ),
);

export const withoutGenericWords = (name: string): string =>
  name.replace(/[\p{L}\p{M}\p{N}]+/gu, (word) => (genericWords.has(word.toLowerCase()) ? '' : word));

/** Returns the first author. `Lee, Ann <…>` without quotes parses as two entries, which are joined again. */
export function shownAuthor(entries: readonly EmailAddress[]): ShownAuthor {
  const at = entries.findIndex(({ email }) => /@[^"]*$/.test(email));
  const before = (at < 0 ? entries : entries.slice(0, at)).map(({ name, email }) => name ?? email);
  const { name = null, email = '' } = entries[at] ?? {};

  const text = [...before, name ?? ''].join(' ');
  return {
    name: /[^ -~]| {2}/.test(text) ? asShown(text) : text.trim().slice(0, nameCharactersMax),
    address: email,
    domain: domainOf(email),
  };
}

/** Applies the right-to-left override, and drops what has no width or only pushes the rest out of sight. */
const asShown = (text: string): string =>
  text
    .replace(/\u202e([^\u202c]*)/g, (_, run: string) => Array.from(run).reverse().join(''))
    .replace(/\p{Default_Ignorable_Code_Point}/gu, '')
    .replace(/[\s\u2800]+/g, ' ')
    .trim()
    .slice(0, nameCharactersMax);

const authors = new WeakMap<Uint8Array, ShownAuthor>();

/** Parses From once for all inspectors. */
export function authorOfMessage(bytes: Uint8Array): ShownAuthor {
  if (!authors.has(bytes)) {
    const field = firstFieldValue(bytes, 'from')?.slice(0, fieldCharactersMax) ?? '';
    authors.set(bytes, shownAuthor(headerForms.Addresses(field)));
  }
  return authors.get(bytes)!;
}

export function brandHit({
  name,
  domain,
}: ShownAuthor): (Required<Hit> & { readonly id: 'brandDomain' | 'brandName' }) | null {
  const imitated = brands.find((brand) => isLookAlike(domain, brand.domain, brandTypoCharactersMin));
  if (imitated !== undefined) return { id: 'brandDomain', evidence: imitated.domain.name };

  // The brand must be all that the name says, so "Apple Tree Nursery" passes.
  const letters = withoutGenericWords(name)
    .replace(/[^\p{L}\p{N}]/gu, '')
    .normalize('NFKD')
    .replace(/\p{M}/gu, '');
  const named = brandOfShape.get(shapeOf(shapeOf(letters).toLowerCase()));
  if (named === undefined || named.labels.some((label) => domain.label.startsWith(label))) return null;
  return { id: 'brandName', evidence: named.name };
}

/** Adds to the hits of the content. They replace `borrowedName`, so that one false name does not count twice. */
export function withImpersonation(
  hits: readonly Hit[],
  bytes: Uint8Array,
  { imitates = [] }: Findings,
): readonly Hit[] {
  const brand = imitates.length > 0 ? null : brandHit(authorOfMessage(bytes));
  const found = brand === null ? imitates.map((id) => ({ id })) : [brand];
  return found.length === 0 ? hits : [...hits.filter(({ id }) => id !== 'borrowedName'), ...found];
}
