/** Decides whether a reader could take one domain for another. A domain has at most 253 characters, which bounds all work. */
import { domainToASCII, domainToUnicode } from 'node:url';
import { getDomain } from 'tldts';
import { toLatin } from '../../../mail/homoglyphs.ts';

export interface Domain {
  /** In lower-case A-labels. */
  readonly name: string;
  /** The part that its owner has registered: `example.co.uk` of `mail.example.co.uk`. */
  readonly registered: string;
  /** The first label of that part, in Latin letters without accents where it resembles them. */
  readonly label: string;
  readonly suffix: string;
  /** The same for labels that look the same. */
  readonly shape: string;
}

const nameCharactersMax = 253;
/** Shorter labels resemble each other by chance. */
const shapeCharactersMin = 4;
const typoCharactersMin = 6;
const respelledCharactersMax = 30;

const lureWords =
  /(?:^|-)(?:accounts?|alerts?|billing|helpdesk|invoices?|login|payments?|payroll|secure|security|signin|support|verify)(?=-|$)/g;
const typosOfCom = ['co', 'cm', 'om', 'cam'];
/** Each can stand for the others of its group. */
const similarLetters = [
  ['l', 'i', '1'],
  ['o', '0'],
  ['m', 'rn', 'nn', 'n'],
  ['w', 'vv'],
  ['g', 'q'],
  ['u', 'v'],
  ['a', 'e', 'o'],
];

export const shapeOf = (text: string): string =>
  toLatin(text).replace(/[-.]/g, '').replaceAll('l', 'i').replaceAll('rn', 'm').replaceAll('vv', 'w');

/** @param text an address or a domain */
export function domainOf(text: string): Domain {
  const written = text
    .slice(text.lastIndexOf('@') + 1)
    .slice(-nameCharactersMax)
    .toLowerCase()
    .replace(/\.$/, '');
  const name = /[^ -~]/.test(written) ? domainToASCII(written) || written : written;
  const registered = getDomain(name, { extractHostname: false }) ?? name;

  const [first = ''] = registered.split('.', 1);
  const label = first.startsWith('xn--')
    ? toLatin(domainToUnicode(first).normalize('NFKD').replace(/\p{M}/gu, ''))
    : first;
  return { name, registered, label, suffix: registered.slice(first.length + 1), shape: shapeOf(label) };
}

/** True if one letter was added, dropped or replaced, or two neighbours were swapped. */
function isOneTypoApart(a: string, b: string): boolean {
  if (Math.abs(a.length - b.length) > 1) return false;
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;

  // `studio24` and `studio25` are different names.
  if (/\d/.test(a.charAt(at)) && /\d/.test(b.charAt(at))) return false;
  if (a.length !== b.length) return a.slice(at + 1) === b.slice(at) || a.slice(at) === b.slice(at + 1);
  const skipped = a[at] === b[at + 1] && a[at + 1] === b[at] ? 2 : 1;
  return a.slice(at + skipped) === b.slice(at + skipped);
}

/**
 * The same label under another suffix usually has the same owner, so that counts only for a typo of `com`.
 * @param typoMin the length of label from which any typo counts
 */
export function isLookAlike(seen: Domain, real: Domain, typoMin: number = typoCharactersMin): boolean {
  if (seen.registered === real.registered) return false;
  if (seen.label === real.label) {
    const isRespelled = seen.registered.split('.', 1)[0] !== real.registered.split('.', 1)[0];
    return isRespelled || (real.suffix === 'com' && typosOfCom.includes(seen.suffix));
  }

  if (seen.name.includes(real.registered) && `.${seen.name}`.includes(`.${real.registered}.`)) return true;
  if (real.label.length < shapeCharactersMin) return false;
  if (seen.shape.includes(real.shape)) {
    const bare = shapeOf(seen.label.replace(lureWords, ''));
    if (bare === real.shape || bare === real.shape + shapeOf(real.suffix)) return true;
  }
  return real.label.length >= typoMin && isOneTypoApart(seen.label, real.label);
}

/** Returns the domains that this one most likely imitates, for a search among hashes. They are at most 250. */
export function likelyOriginals({ name, registered, label, suffix }: Domain): string[] {
  if (label.length < shapeCharactersMin || label.length > respelledCharactersMax) return [];
  const labels = [label, label.replace(lureWords, '').replace(/^-/, '')];
  const hasTypos = label.length >= typoCharactersMin;
  if (hasTypos) labels.push(`${label}s`);

  for (let at = 0; at < label.length; at++) {
    const put = (length: number, text: string): number =>
      labels.push(label.slice(0, at) + text + label.slice(at + length));
    for (const group of similarLetters)
      for (const letters of group)
        if (label.startsWith(letters, at)) for (const other of group) put(letters.length, other);
    if (!hasTypos) continue;
    put(1, '');
    put(0, '-');
    put(0, label.charAt(at));
    put(2, label.charAt(at + 1) + label.charAt(at));
  }

  const originals = new Set(labels.map((each) => `${each}.${suffix}`));
  if (typosOfCom.includes(suffix)) originals.add(`${label}.com`);
  originals.delete(registered);
  return Array.from(originals, (each) => name.slice(0, -registered.length) + each);
}
