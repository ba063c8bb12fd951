/**
 * Finds the signals that depend only on the message. Each exception names the honest mail that it spares.
 *
 * Quoted and forwarded text is not the sender's own, and reports are not judged at all.
 */
import type { Reason } from '../inspector.ts';
import { type Content, type Link, readContent } from './content.ts';
import { hasCheapEnding, isAnonymousHost, isFreeMail, isShortener, ownerOf, siteOf } from './domains.ts';
import { hasFakeLetters, plainLetters } from './fake-letters.ts';
import { withImpersonation } from './impersonation.ts';
import { countTopics, type TopicCounts } from './phrases.ts';
import { type Hit, reasonsOf, type SignalId } from './table.ts';

interface Facts {
  readonly content: Content;
  /** The subject and the start of the text, without quoted lines. */
  readonly ownText: string;
  readonly topics: TopicCounts;
  readonly senderName: string;
  readonly senderDomain: string;
}

/** Returns true or the evidence if the signal applies. */
type Detector = (facts: Facts) => boolean | string | undefined;
type Detectors = readonly (readonly [SignalId, Detector])[];

/** Fraud comes to its point early, and a long text has some phrases of every topic. */
const textCharactersMax = 3_000;
/** A preheader, which mail clients show beside the subject, is shorter. */
const hiddenWordsMin = 40;

const largeSum =
  /(?:[$€£]|usd|eur|gbp) ?(?:\d{1,3}(?:[,. ]\d{3}){2}|\d{3}[,.]000|[\d.,]{1,6} ?m(?:ill?i?on)?\b)|\d[,. ]\d00[,. ]000|\d{3}\.000(?:,00)? ?€/i;
const forwardedHeader = /^\*?(?:from|von|de|da|van|return-path) ?:[^@\r\n]{0,100}@.*\r?\n\*?[\wé-]{1,20} ?:/im;
const bitcoinAddress = /\s(?:bc1[a-z\d]{39}|[13][a-zA-Z1-9]{32,33})\s/;
const phoneNumber = /\d{3}\W{1,4}\d{3}\W{1,3}\d{4}/;
const shownHost = /^(?:https?:\/\/|(?=www\.))([a-z\d.-]{1,100}\.[a-z]{2,20})(?:[/?]|$)/i;
const bareSubject =
  /^(?:hello|hi|greetings?|urgent|attention(?: please)?|good (?:news|morning|day)|hallo|hola|bonjour)?[ ,.!]*$/i;
const greetedAddress = /\b(?:dear|hello|hi|hallo|ol[aá]|hola|bonjour),? [\w.-]{1,40}@/i;
const addressInText = /\b[\w.+-]{1,64}@[a-z\d.-]{1,40}\.[a-z]{2,3}\b/g;
/** As in `www.example.com.example.net`. Microsoft's link proxy and some CDNs build such names too. */
const hostInHost = /(?:^www\d?[.-].{1,63}[.-]com|\.co\.(?:jp|uk))\.(?!mcas|cdn\.|s3[.-]|translate\.)[^.]{4,63}\./;
const generatedAddress = /^[a-z]{30}|@$|@[^@' ]*[' ]/;
const decoratedName = /^[~^`_#!|\u2300-\u2319\u2900-\u2aff]/;

const anyOf = (words: string): string => words.replace(/\s+/g, '|');
/** Companies whose names fraud borrows most. Their own domains contain the name. */
const brands =
  anyOf(`paypal netflix docusign wetransfer dhl fedex usps dpd correios postnl coinbase binance metamask trust.?wallet
  wells.?fargo bradesco commerzbank postbank walmart costco lidl cpanel lowe.?s home.?depot walgreens state.?farm`);
/** People, places and resellers have these in their names too, so they count only alone or before a word such as "Support". */
const sharedNames = anyOf('amazon apple microsoft ups mcafee norton ledger santander chase fidelity cvs aaa marriott');
const departments = anyOf('support security billing team account service customer prime member rewards id');
const brandName = new RegExp(`(?<!via )\\b(${brands})\\b|^(${sharedNames})(?:$| (?:${departments}))`, 'i');

const hasLargeSum = ({ topics, ownText }: Facts): boolean => topics.fortune > 0 || largeSum.test(ownText);

/** Only the first that matches counts, because a warning about fraud describes several. */
const shapes: Detectors = [
  ['extortion', ({ topics }) => topics.spying >= 2 && topics.ransom > 0],
  ['advanceFee', isAdvanceFee],
  ['prize', (facts) => facts.topics.prize >= 2 || (facts.topics.prize > 0 && hasLargeSum(facts))],
  ['phishing', isPhishing],
  ['callbackInvoice', isCallbackInvoice],
  ['giftCards', ({ topics }) => topics.giftCard > 0 && topics.errand > 0],
  ['newBankDetails', ({ topics }) => topics.newBankDetails > 0],
  ['coldOffer', isColdOffer],
];

const disguises: Detectors = [
  ['replyElsewhere', otherReplyDomain],
  ['borrowedName', borrowedName],
  [
    'oddSender',
    ({ content, senderName }) => generatedAddress.test(content.from?.address ?? '') || decoratedName.test(senderName),
  ],
  ['lyingLink', lyingLink],
  ['hiddenText', hasHiddenText],
  [
    'fakeLetters',
    ({ senderName, content, ownText }) =>
      hasFakeLetters(`${senderName} ${content.subject}`, 1) || hasFakeLetters(ownText, 4),
  ],
];

/** Common in honest mail. None counts without a shape or a disguise. */
const circumstances: Detectors = [
  ['anonymousLink', anonymousHost],
  ['onlyLinks', ({ content: { text, links, isCut } }) => !isCut && links.length > 0 && text.length < 200],
  ['cheapDomain', ({ senderDomain }) => hasCheapEnding(senderDomain) && senderDomain],
  ['undisclosedRecipients', hasNoRecipient],
  ['impersonal', isImpersonal],
  ['personalData', ({ topics }) => topics.personalData >= 3],
  ['largeSum', (facts) => hasLargeSum(facts) || bitcoinAddress.test(facts.ownText)],
];

export function contentHits(bytes: Uint8Array): Hit[] {
  const content = readContent(bytes, 'opening');
  if (content.isReport) return [];
  const facts = factsOf(withoutForwarded(content));

  const hits = hitsOf(shapes, facts).slice(0, 1);
  if (isVagueProposal(facts, hits[0]?.id)) hits.push({ id: 'vagueProposal' });
  // Suppliers do announce new bank details in circulars.
  const hasShape = hits.some(({ id }) => id !== 'newBankDetails');
  // Creditors and lawyers press for payments too, so that alone makes no circumstance count.
  const isPressing = hits.length === 0 && facts.topics.transfer > 0 && facts.topics.pressure >= 2;
  const demand: Hit[] = isPressing ? [{ id: 'urgentPayment' }] : [];
  hits.push(...hitsOf(disguises, facts));
  if (hits.length === 0) return demand;

  // A club's circular may have a reply address, blind copies and a short link.
  const found = hitsOf(circumstances, facts);
  return [...demand, ...hits, ...(hasShape || hasBait(facts) ? found : found.slice(0, 1))];
}

/** Judges a message that has no envelope, such as one from a file. */
export function signalReasons(bytes: Uint8Array, junkScore: number): Reason[] {
  return reasonsOf(withImpersonation(contentHits(bytes), bytes, {}), junkScore);
}

function hitsOf(detectors: Detectors, facts: Facts): Hit[] {
  const hits: Hit[] = [];
  for (const [id, detect] of detectors) {
    const found = detect(facts);
    if (found) hits.push(found === true ? { id } : { id, evidence: found });
  }
  return hits;
}

/** The links and the hidden text of a forward or a reply cannot be told from those of the original, so none count. */
function withoutForwarded(content: Content): Content {
  const text = content.text.slice(0, textCharactersMax);
  const headerAt = text.includes('@') ? text.search(forwardedHeader) : -1;
  if (headerAt < 0 && !text.includes('\n> ')) return content;

  const own = headerAt < 0 ? text : text.slice(0, headerAt);
  return { ...content, text: own, links: [], hiddenText: '', subject: headerAt < 0 ? content.subject : 'Forward' };
}

function factsOf(content: Content): Facts {
  const { subject, text, from } = content;
  const ownText = [subject, text.slice(0, textCharactersMax)].join('\n').replace(/\n>.*/g, '');
  return {
    content,
    ownText,
    topics: countTopics(plainLetters(ownText)),
    senderName: from?.name ?? '',
    senderDomain: from?.domain ?? '',
  };
}

/** Returns the links that leave the sender's domain. Finding the owner of a host is slow, so detectors ask last. */
function foreignLinks({ content, senderName, senderDomain }: Facts, links = content.links): Link[] {
  if (links.length === 0) return [];
  // A company may send from a second domain, and link to the one that has its name.
  const owners = [ownerOf(senderDomain), senderName.toLowerCase().replaceAll(' ', '')];
  return links.filter(({ host }) => !owners.includes(ownerOf(host)));
}

/** The words of an estate and a large sum are not enough. */
function isAdvanceFee(facts: Facts): boolean {
  const { windfall, deal, estate } = facts.topics;
  return windfall + deal > 0 && windfall + estate > 0 && windfall + deal + estate + (hasLargeSum(facts) ? 2 : 0) >= 4;
}

function isVagueProposal(
  { topics: { deal, approach, endearment }, ownText }: Facts,
  shape: SignalId | undefined,
): boolean {
  if (shape === 'advanceFee') return deal + approach >= 2;
  if (endearment > 0 && deal + approach >= 3) return true;
  return deal > 0 && deal + approach >= (ownText.length < 500 ? 2 : 3);
}

function isColdOffer({ topics: { offer, pitch, miracle, ailment, hype } }: Facts): boolean {
  const isPitch = offer > 0 && pitch > 0 && offer + pitch >= 3;
  return isPitch || (hype > 0 && ailment + hype >= 2) || miracle >= 3;
}

/** True if the message has one of the baits of fraud, or a subject that says nothing. */
function hasBait(facts: Facts): boolean {
  const { deal, windfall, prize, estate, endearment } = facts.topics;
  return (
    deal + windfall + endearment > 0 ||
    prize + estate > 1 ||
    bareSubject.test(facts.content.subject) ||
    hasLargeSum(facts)
  );
}

/** An honest sender may have one such link among others. */
function anonymousHost(facts: Facts): string | undefined {
  const found = foreignLinks(facts).filter(
    ({ host }) => isShortener(host) || isAnonymousHost(host) || hasCheapEnding(host),
  );
  return found.length * 2 >= facts.content.links.length ? found[0]?.host : undefined;
}

/** A real notice links mostly to its sender. */
function isPhishing(facts: Facts): boolean {
  const { topics, content } = facts;
  const isAboutAccount = topics.accountThreat > 0 && topics.accountDemand > 0;
  const isAboutParcel = topics.parcel > 0 && topics.parcelDemand > 0;
  return (isAboutAccount || isAboutParcel) && foreignLinks(facts).length * 2 >= Math.max(1, content.links.length);
}

function isListPost(content: Content): boolean {
  return content.hasField('list-post') || content.hasField('mailing-list');
}

function hasNoRecipient({ content }: Facts): boolean {
  return content.recipients.every(({ address }) => address === content.from?.address) && !isListPost(content);
}

/** A real invoice links to its sender. */
function isCallbackInvoice(facts: Facts): boolean {
  const { topics, ownText, content } = facts;
  const asksForCall = topics.charge > 0 && topics.dispute > 0 && topics.call > 0 && phoneNumber.test(ownText);
  return asksForCall && foreignLinks(facts).length === content.links.length;
}

/** Ticket systems and newsletters direct replies to a company, not to a free mailbox. */
function otherReplyDomain(facts: Facts): string | undefined {
  const { content, senderDomain, topics } = facts;

  // Addresses in the text matter only if it proposes a deal.
  const hasDeal = topics.deal + topics.windfall > 0 && facts.ownText.includes('@');
  const inText = hasDeal ? (facts.ownText.toLowerCase().match(addressInText) ?? []) : [];
  const domain = [...content.replyTo.map(({ address }) => address), ...inText]
    .filter((other) => other !== content.from?.address && content.recipients.every(({ address }) => address !== other))
    .map((address) => address.slice(address.lastIndexOf('@') + 1))
    .find(isFreeMail);
  if (domain === undefined || isListPost(content)) return undefined;
  if (isFreeMail(senderDomain) || (hasNoRecipient(facts) && hasBait(facts))) return domain;

  // A contact form writes to its own domain, and names the visitor in Reply-To.
  return content.recipients.some((recipient) => siteOf(recipient.domain) === siteOf(senderDomain)) ? undefined : domain;
}

function borrowedName({ senderName, senderDomain, content, topics }: Facts): string | false {
  const name = plainLetters(senderName);
  if (isFreeMail(senderDomain) && countTopics(name).office > 0) return senderDomain;

  // The warning seems to come from the reader's own mail server.
  const ownDomain = content.recipients[0]?.domain ?? '';
  const namesOwnDomain = ownDomain !== '' && name.toLowerCase().includes(ownDomain);
  if (namesOwnDomain && topics.accountThreat > 0 && siteOf(ownDomain) !== siteOf(senderDomain)) return senderDomain;

  // A capital I passes for a small L.
  const match = brandName.exec(name.trim().replace(/(?<=[a-z])I/g, 'l'));
  const brand = (match?.[1] ?? match?.[2])?.toLowerCase().replace(/\W/, '');
  return brand !== undefined && !siteOf(senderDomain).includes(brand) && !isListPost(content) && senderDomain;
}

/** Click trackers and safe-link wrappers carry their target in the URL, as it is or as a long token. */
function lyingLink(facts: Facts): string | undefined {
  const suspects = facts.content.links.filter(({ host, text }) => hostInHost.test(host) || shownHost.test(text));
  for (const { href, host, text } of foreignLinks(facts, suspects)) {
    if (hostInHost.test(host)) return host;
    const shown = shownHost.exec(text)?.[1]?.toLowerCase();
    if (shown === undefined || ownerOf(shown) === ownerOf(host) || isShortener(host)) continue;

    const path = href.replace(/^[^/]*\/\/[^/?]*/, '').split('#', 1)[0]!;
    const isRedirect = path.length >= 32 || path.includes(siteOf(shown));
    if (!isRedirect || isAnonymousHost(host)) return `${shown} leads to ${host}`;
  }
  return undefined;
}

/** A layout for phones hides a second copy of the visible words. */
function hasHiddenText({ content: { text, hiddenText } }: Facts): boolean {
  if (hiddenText.length < 4 * hiddenWordsMin) return false;
  const wordsOf = (source: string): Set<string> => new Set(source.slice(0, 4 * textCharactersMax).match(/\w{3,20}/g));
  const hidden = wordsOf(hiddenText);
  if (hidden.size < hiddenWordsMin) return false;
  const visible = wordsOf(text);
  return [...hidden].filter((word) => !visible.has(word)).length >= Math.max(hiddenWordsMin, visible.size / 3);
}

function isImpersonal({ topics, ownText, content }: Facts): boolean {
  const subject = content.subject.replace(/^(?:re|fwd?):/i, '').trim();
  const isShouted = /[A-Z]{4}/.test(subject) && !/[\p{Ll}\p{Lo}]/u.test(subject);
  const isFalseReply =
    /^re:/i.test(content.subject) && !content.hasField('in-reply-to') && !content.hasField('references');
  if (isShouted || isFalseReply || bareSubject.test(subject) || subject === content.from?.name) return true;
  return topics.anonymousGreeting + topics.endearment > 0 || greetedAddress.test(ownText);
}
