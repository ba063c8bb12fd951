/**
 * Decides whether an author poses as someone in one hosted domain. `suspicionOf` makes no query and clears nearly all mail, and
 * `confirm` checks the rest against the directory. Neither uses the accounts of another domain.
 */
import { fallback } from '../../../../runtime/base/errors.ts';
import { localDomains } from '../../../directory/local-domain/protocol.ts';
import { type ShownAuthor, withoutGenericWords } from '../../../inbound/inspect/signals/impersonation.ts';
import { type Domain, domainOf, isLookAlike } from '../../../inbound/inspect/signals/look-alike-domains.ts';
import { domainOfAddress } from '../../../mail/address.ts';
import { keysOfAuthor } from '../look-alikes.ts';
import { askOptions, candidatesFor, type DomainNames, keysOfPerson, type NameIndex } from './name-index.ts';

export interface Claim {
  readonly author: ShownAuthor;
  /** True if the author's domain is authenticated. */
  readonly isProven: boolean;
  /** False where unrelated customers share a domain, and must not learn each other's names. */
  readonly comparesNames: boolean;
}

export interface Imitation {
  /** The address of the colleague whose name or address the display name shows. */
  readonly colleague: string | null;
  /** The hosted domain that the author's resembles. */
  readonly domain: string | null;
}

interface Suspicion extends Imitation {
  readonly author: ShownAuthor;
  readonly hosted: string;
  readonly keys: readonly string[];
  readonly accountIds: readonly string[];
}

const candidatesMax = 6;

/** Services that send notifications under the name of the person who acted, and offer no mailboxes in these domains. */
const notifiers: ReadonlySet<string> = new Set(
  `asana.com atlassian.com atlassian.net basecamp.com bitbucket.org box.com calendly.com docusign.net dropbox.com facebookmail.com
  figma.com github.com gitlab.com google.com linear.app linkedin.com microsoft.com monday.com notion.so sharepointonline.com slack.com
  trello.com zoom.us`.split(/\s+/),
);

/** Also reads "Ann Lee, Example Ltd" and "Director Ann Lee". */
function keysOfShown(name: string): string[] {
  const bare = withoutGenericWords(name);
  const [start = ''] = bare.split(/[,:|@]| (?:via|from|at|on behalf of) /i, 1);
  return start === bare ? keysOfAuthor(bare) : [bare, start].flatMap(keysOfAuthor);
}

/** Returns the address that a display name shows in the domain, or in a look-alike of it. */
function addressIn({ name, address }: ShownAuthor, hosted: Domain): string | null {
  if (!/[@＠﹫]/.test(name)) return null;
  for (const word of name
    .normalize('NFKC')
    .toLowerCase()
    .split(/[\s<>()[\]"',;]/)) {
    const at = word.lastIndexOf('@');
    if (at < 1 || word === address.toLowerCase()) continue;
    const shown = domainOf(word);
    if (shown.name === hosted.name || isLookAlike(shown, hosted)) return `${word.slice(0, at)}@${hosted.name}`;
  }
  return null;
}

export function suspicionOf({ author, isProven, comparesNames }: Claim, names: DomainNames): Suspicion | null {
  const hosted = names.domain.name;
  const { name, registered } = author.domain;
  // Sender authentication deals with a forgery of the domain itself.
  if (name === hosted) return null;
  if (isProven && (name.endsWith(`.${hosted}`) || hosted.endsWith(`.${name}`) || notifiers.has(registered)))
    return null;

  const domain = isLookAlike(author.domain, names.domain) ? hosted : null;
  const colleague = addressIn(author, names.domain);
  const keys = comparesNames && author.name !== '' && names.accountIds.size > 0 ? keysOfShown(author.name) : [];
  const accountIds = candidatesFor(names, keys);
  if (domain === null && colleague === null && accountIds.length === 0) return null;
  return { author, hosted, domain, colleague, keys, accountIds: [...new Set(accountIds)].slice(0, candidatesMax) };
}

export async function confirm(index: NameIndex, suspicion: Suspicion): Promise<Imitation | null> {
  const { author, hosted, domain, keys, accountIds } = suspicion;
  const [authors, candidates] = await Promise.all([
    /^[\w.-]{1,253}$/.test(author.domain.name)
      ? index.core.query(localDomains.ref(author.domain.name), { kind: 'policy' }, askOptions).catch(fallback(null))
      : null,
    Promise.all(accountIds.map((accountId) => index.factsOf(accountId))),
  ]);
  if (authors?.policy.aliasOf === hosted) return null;

  const named = candidates.find(
    (facts) =>
      facts !== null &&
      keysOfPerson(facts).some((key) => keys.includes(key)) &&
      domainOfAddress(facts.address) === hosted,
  );
  const colleague = named?.address ?? suspicion.colleague;
  return colleague === null && domain === null ? null : { colleague, domain };
}
