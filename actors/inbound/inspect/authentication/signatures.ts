/**
 * Verifies the DKIM signatures (RFC 6376) and the ARC chain (RFC 8617) of a message.
 *
 * mailauth's verifier is driven directly instead of through its stream. That bounds the signatures before any is hashed, avoids
 * a header parser that is quadratic in the number of folds, and lets parsed public keys be reused between messages.
 */
import { arc } from 'mailauth/lib/arc/index.js';
import {
  DkimVerifier,
  type ParsedField,
  type Signature,
  type SignatureResult,
} from 'mailauth/lib/dkim/dkim-verifier.js';
import { updateBodyHash } from '../../../mail/body-hash.ts';
import type { HeaderFields } from '../../../mail/header-fields.ts';
import { sealedFieldsOf } from '../../../mail/sealed-fields.ts';
import { oneClickStamp } from '../../../mail/verdict-fields.ts';
import type { DkimResult } from '../findings.ts';
import { keyNameOrNull, ParsedKeys, publishedKeys } from './dkim-keys.ts';
import { domainOrNull, isAligned } from './domains.ts';
import { type DnsContext, type Lookups, withLookups } from './lookups.ts';

export interface DkimCheck {
  readonly result: DkimResult;
  /** Empty if the signature names no valid domain. */
  readonly domain: string;
  readonly selector: string;
  /** The start of the `b=` tag, which tells signatures apart (RFC 6008). */
  readonly signatureStart: string;
  readonly comment: string | null;
}

export interface ArcCheck {
  readonly result: 'none' | 'pass' | 'fail';
  /** The domain of the newest seal. It is only a claim unless the result is `pass`. */
  readonly sealer: string | null;
  /** The domains that were authenticated when the message reached that sealer, according to the sealer. */
  readonly vouchedDomains: readonly string[];
  readonly hasDnsFailure: boolean;
}

export interface Signatures {
  readonly dkim: readonly DkimCheck[];
  readonly arc: ArcCheck;
  /** As in `Findings`. */
  readonly sealedFields?: readonly string[];
  /** The value of `oneClickField`, if the message gets one. */
  readonly oneClick?: string;
}

/** Each signature can cost a lookup and a pass over the body. */
const signaturesMax = 6;
const arcSetsMax = 10;
const signatureBytesMax = 8 * 1024;
const limits = { lookupsMax: signaturesMax + arcSetsMax + 1, msMax: 15_000 };
/** Other sessions of the thread run between two chunks of the body. */
const chunkBytes = 128 * 1024;
const arcFieldNames = new Set(['arc-seal', 'arc-message-signature', 'arc-authentication-results']);
const noArc: ArcCheck = { result: 'none', sealer: null, vouchedDomains: [], hasDnsFailure: false };

export class SignatureVerifier {
  readonly #context: DnsContext;
  readonly #keys = new ParsedKeys();

  constructor(context: DnsContext) {
    this.#context = context;
  }

  async verify(message: Buffer, { fields, end }: HeaderFields, authorDomains: readonly string[]): Promise<Signatures> {
    if (!fields.some(({ name }) => name === 'dkim-signature' || arcFieldNames.has(name)))
      return { dkim: [], arc: noArc };
    const all = fields.map(({ name, from, to }) => ({
      key: name,
      casedKey: message.toString('latin1', from, from + name.length),
      line: message.subarray(from, message[to - 2] === 0x0d ? to - 2 : to),
    }));
    const arcFields = all.filter(({ key }) => arcFieldNames.has(key));
    const isArcTooLarge =
      arcFields.length > 3 * arcSetsMax || arcFields.some(({ line }) => line.length > signatureBytesMax);
    const parsed = withinSignatureLimit(all, authorDomains).filter(
      ({ key }) => !isArcTooLarge || !arcFieldNames.has(key),
    );
    return await withLookups(this.#context, limits, async (lookups) => {
      const verifier = await this.#run(parsed, message.subarray(end + 2), lookups);
      return {
        dkim: verifier.results.filter(({ status }) => status.result !== 'none').map(dkimCheckOf),
        arc: isArcTooLarge ? { ...noArc, result: 'fail' } : await checkArc(verifier.arc, lookups),
        sealedFields: sealedFieldsOf(verifier.signedLists, { fields, end }),
        ...oneClickOf(all, verifier.signedLists),
      };
    });
  }

  async #run(parsed: readonly ParsedField[], body: Buffer, lookups: Lookups): Promise<LenientVerifier> {
    const { clock } = this.#context;
    // The sender is not used in verification. Without one, mailauth would parse Return-Path.
    const options = {
      strict: true,
      resolver: lookups.resolve,
      curTime: new Date(clock.nowMs()),
      sender: '<>',
    } as const;
    const services = isTlsReport(parsed) ? ['email', 'tlsrpt'] : ['email'];
    const verifier = new LenientVerifier(options, (name) => publishedKeys(lookups, name, services), this.#keys);
    // The keys are requested together, so that one slow name server does not use up the time of the other signatures.
    // The verifier reports a failure if it needs the key.
    for (const name of parsed.flatMap(keyNameOf)) lookups.resolve(name, 'TXT').catch(() => null);
    await verifier.messageHeaders({ parsed });
    for (let from = 0; from < body.length;) {
      if (from > 0) await new Promise<void>((resolve) => clock.soon(resolve));
      // Chunks end with a line, because mailauth would scan an unfinished line again with each chunk.
      const to = body.indexOf(0x0a, from + chunkBytes) + 1 || body.length;
      const chunk = body.subarray(from, to);
      for (const hash of verifier.bodyHashes.values()) updateBodyHash(hash, chunk);
      from = to;
    }
    await verifier.finalChunk();
    return verifier;
  }
}

/** Accepts mistakes in the tags of a DKIM signature, which are signed themselves, and tries each key that its selector has. */
class LenientVerifier extends DkimVerifier {
  /** The `h=` tag of each signature that verified. */
  readonly signedLists: string[] = [];
  /** For the signature that is being verified. mailauth verifies one at a time. */
  #untriedKeys: string[] = [];

  constructor(
    options: ConstructorParameters<typeof DkimVerifier>[0],
    keysAt: (name: string) => Promise<readonly string[]>,
    parsedKeys: ParsedKeys,
  ) {
    super(options);
    this.keyCache = {
      get: async (_type, name) => {
        if (this.#untriedKeys.length === 0) this.#untriedKeys = [...(await keysAt(name))];
        return await parsedKeys.get(this.#untriedKeys.shift() ?? '');
      },
    };
  }

  /** Only this step is lenient. The others also reject SHA-1, check the ARC chain and report unusable signatures. */
  override prepareSignature(signature: Signature): void {
    this.strict = signature.type !== 'DKIM';
    super.prepareSignature(signature);
    this.strict = true;
    const keyName = keyNameOrNull(`${signature.selector}._domainkey.${signature.signingDomain}`);
    if (keyName === null) signature.invalid = 'signature syntax error';
  }

  override async verifySignature(signature: Signature): Promise<SignatureResult> {
    this.#untriedKeys = [];
    let result = await super.verifySignature(signature);
    while (result.status.result !== 'pass' && this.#untriedKeys.length > 0)
      result = await super.verifySignature(signature);
    if (result.status.result === 'pass') this.signedLists.push(String(signature.parsed?.h?.value ?? ''));
    return result;
  }
}

/** RFC 8058 §4: one valid signature must cover both fields. It would not cover a second field of either name. */
function oneClickOf(fields: readonly ParsedField[], signedLists: readonly string[]): Pick<Signatures, 'oneClick'> {
  const names = ['list-unsubscribe', 'list-unsubscribe-post'];
  const [urls, post] = names.map((name) => {
    const [field, second] = fields.filter(({ key }) => key === name);
    return second === undefined ? field?.line.toString('latin1', field.line.indexOf(':') + 1) : undefined;
  });
  if (urls === undefined || post?.trim().toLowerCase() !== 'list-unsubscribe=one-click') return {};
  const coversBoth = (list: string): boolean => {
    const signed = list.toLowerCase().split(/[\s:]+/);
    return names.every((name) => signed.includes(name));
  };
  return signedLists.some(coversBoth) ? { oneClick: oneClickStamp(urls) } : {};
}

/** RFC 8460 §3 and §5.3: a key with `s=tlsrpt` signs these reports only. */
function isTlsReport(fields: readonly ParsedField[]): boolean {
  const [type, second] = fields.filter(({ key }) => key === 'content-type');
  const text = second === undefined ? (type?.line.toString('latin1') ?? '') : '';
  return /^[^:]*:\s*multipart\/report\s*;/i.test(text) && /;\s*report-type\s*=\s*"?tlsrpt\b/i.test(text);
}

/** Drops the signatures beyond the limit. Those that can make DMARC pass are kept first. */
function withinSignatureLimit(
  fields: readonly ParsedField[],
  authorDomains: readonly string[],
): readonly ParsedField[] {
  const signatures = fields.filter(({ key, line }) => key === 'dkim-signature' && line.length <= signatureBytesMax);
  const isOfAuthor = (field: ParsedField): boolean =>
    authorDomains.some((domain) => isAligned(domain, domainOrNull(tagOf(field, 'd')) ?? ''));
  const ranked = signatures.length > signaturesMax ? [...signatures.filter(isOfAuthor), ...signatures] : signatures;
  const kept = [...new Set(ranked)].slice(0, signaturesMax);
  return fields.filter((field) => field.key !== 'dkim-signature' || kept.includes(field));
}

function tagOf({ line }: ParsedField, tag: 'd' | 's'): string {
  const pattern = tag === 'd' ? /[:;]\s*d\s*=\s*([^;\s]*)/ : /[:;]\s*s\s*=\s*([^;\s]*)/;
  return pattern.exec(line.toString('utf8'))?.[1] ?? '';
}

function keyNameOf(field: ParsedField): readonly string[] {
  const name = field.key === 'dkim-signature' && keyNameOrNull(`${tagOf(field, 's')}._domainkey.${tagOf(field, 'd')}`);
  return typeof name === 'string' ? [name] : [];
}

function dkimCheckOf({ status, signingDomain, selector = '', signature = '' }: SignatureResult): DkimCheck {
  // RFC 6376 §8.2: anyone can append text to a body that is only partly signed.
  const isPartial = status.result === 'pass' && (status.underSized ?? 0) > 0;
  return {
    result: isPartial ? 'policy' : (status.result as DkimResult),
    domain: domainOrNull(signingDomain) ?? '',
    selector: selector.slice(0, 253),
    signatureStart: String(signature).slice(0, 8),
    comment: isPartial ? 'body is not fully signed' : (status.comment ?? null),
  };
}

interface SealedResult {
  readonly result?: string;
  readonly header?: { readonly from?: unknown; readonly d?: unknown; readonly i?: unknown };
  readonly smtp?: { readonly mailfrom?: unknown };
}

interface SealedResults {
  readonly dmarc?: SealedResult;
  readonly spf?: SealedResult;
  readonly dkim?: readonly SealedResult[];
}

async function checkArc(data: DkimVerifier['arc'], lookups: Lookups): Promise<ArcCheck> {
  if (data.chain === false && data.error === undefined) return noArc;
  // mailauth's types describe neither the verifier's data nor the parsed results.
  const checked = await arc(data as never, { resolver: lookups.resolve, strict: true } as never);
  const isPass = checked.status.result === 'pass';
  return {
    result: isPass ? 'pass' : 'fail',
    sealer: domainOrNull(data.lastEntry?.['arc-seal'].parsed.d?.value),
    vouchedDomains: isPass ? vouchedDomainsOf((checked.authenticationResults ?? {}) as SealedResults) : [],
    hasDnsFailure: !isPass && lookups.hasFailed,
  };
}

function vouchedDomainsOf({ dmarc, spf, dkim = [] }: SealedResults): readonly string[] {
  if (dmarc?.result === 'fail') return [];
  return [dmarc, spf, ...dkim].flatMap((each) => {
    const identity = each?.header?.from ?? each?.header?.d ?? each?.header?.i ?? each?.smtp?.mailfrom;
    if (each?.result !== 'pass' || typeof identity !== 'string') return [];
    return domainOrNull(identity.slice(identity.lastIndexOf('@') + 1)) ?? [];
  });
}
