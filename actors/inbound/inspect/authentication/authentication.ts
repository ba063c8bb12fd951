/**
 * The inspector for sender authentication: reverse DNS at connect, SPF at MAIL, and DKIM, ARC and DMARC at the end of data.
 *
 * Forged Authentication-Results fields are renamed whatever the verdict is, even if a check throws, because without enforcement
 * the message is delivered anyway.
 */
import { InvariantError } from '../../../../runtime/base/invariant.ts';
import { headerBytesMax, headerFields } from '../../../mail/header-fields.ts';
import { oneClickField } from '../../../mail/verdict-fields.ts';
import type { DmarcPolicy } from '../findings.ts';
import type { Hooks, InspectedClient, Inspector, Verdict } from '../inspector.ts';
import type { InspectorContext } from '../inspector-row.ts';
import { authorOf, senderDomainOf } from './author.ts';
import { checkReverseDns, checkSpf, type ReverseDns, type SpfCheck } from './client-checks.ts';
import { ClusterNames } from './cluster-names.ts';
import { type Circumstances, dispositionOf } from './disposition.ts';
import { checkDmarc, isAuthenticated } from './dmarc.ts';
import { isAligned } from './domains.ts';
import { hasResultsField, withoutForgedResults } from './forged-results.ts';
import { headerText } from './header-text.ts';
import { resultsField } from './results-field.ts';
import { SignatureVerifier } from './signatures.ts';
import { verdictOf } from './verdict.ts';

/** What the earlier stages found. */
interface Sender {
  readonly clientAddress: string;
  readonly reverseDns: ReverseDns;
  readonly spf: SpfCheck;
  readonly isAllowed: boolean;
}

const missingReverseDnsScore = 1.5;
const headerFieldsMax = 2_000;

const oversizedHeader: Verdict = {
  kind: 'refuse',
  enhanced: '5.3.4',
  text: 'The message header is too large to authenticate',
  reasons: [{ check: 'from', result: 'oversizedHeader' }],
};

const failedCheck: Verdict = {
  kind: 'tryLater',
  enhanced: '4.3.0',
  text: 'The sender could not be authenticated, try again later',
  reasons: [{ check: 'authentication', result: 'error' }],
};

export class SenderAuthentication implements Inspector {
  readonly name = 'authentication';
  /** Above the sum of the deadlines of the checks, which end with a result of their own. */
  readonly timeoutMs = 90_000;
  readonly #context: InspectorContext;
  readonly #names: ClusterNames;
  readonly #signatures: SignatureVerifier;

  constructor(context: InspectorContext) {
    this.#context = context;
    this.#names = new ClusterNames(context);
    this.#signatures = new SignatureVerifier(context);
  }

  open(client: InspectedClient): Hooks {
    let reverseDns: ReverseDns = { result: 'temperror', name: null };
    let spf: SpfCheck = { result: 'temperror', domain: '', identity: 'mailfrom' };
    return {
      connect: async () => {
        reverseDns = await checkReverseDns(this.#context, client.address);
        return reverseDnsVerdict(reverseDns);
      },
      mail: async ({ reversePath }) => {
        spf = await checkSpf(this.#context, client, reversePath);
        return { kind: 'accept', findings: { isSpfPass: spf.result === 'pass' && spf.identity === 'mailfrom' } };
      },
      data: ({ bytes }, { findings }) => {
        const sender = { clientAddress: client.address, reverseDns, spf, isAllowed: findings.isAllowed === true };
        return this.#inspect(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), sender, client.trace);
      },
    };
  }

  async #inspect(message: Buffer, sender: Sender, trace: string): Promise<Verdict> {
    const header = headerText(message);
    const verdict = await this.#authenticate(message, header, sender).catch((error: unknown) => {
      if (error instanceof InvariantError) throw error;
      this.#context.log.error({ err: error, trace }, 'sender authentication failed');
      return failedCheck;
    });
    const bytes = hasResultsField(header) ? withoutForgedResults(message, header, await this.#names.hostNames()) : null;
    if (bytes === null) return verdict;
    return { ...verdict, bytes, reasons: [...(verdict.reasons ?? []), { check: 'results', result: 'forged' }] };
  }

  async #authenticate(message: Buffer, header: string, sender: Sender): Promise<Verdict> {
    const { setting, hostname } = this.#context;
    const { clientAddress, spf, isAllowed } = sender;
    const fields = header.length > headerBytesMax ? null : headerFields(message);
    if (fields === null || fields.fields.length > headerFieldsMax)
      return isAllowed ? { kind: 'accept' } : oversizedHeader;
    let author = authorOf(header);
    const { bracketed } = author;
    const { dkim, arc, sealedFields, oneClick } = await this.#signatures.verify(
      message,
      fields,
      (bracketed ?? author).domains,
    );
    // If so, every address in From counts, but a retry may clear the message.
    let isAuthorUncertain = false;
    if (bracketed !== undefined) {
      // The owner of this domain could as well have quoted the name.
      const check = await checkDmarc(this.#context, bracketed.domains[0], spf, dkim);
      if (isAuthenticated(check)) author = bracketed;
      else isAuthorUncertain = check.isUncertain;
    }
    if (isAuthorUncertain && author.defect !== null && !isAllowed) return failedCheck;
    const senderDomain = dkim.length === 0 ? null : senderDomainOf(header);
    const circumstances: Omit<Circumstances, 'ownership'> = {
      isAllowed,
      ownDomainPolicy: setting('inbound.ownDomainPolicy') as DmarcPolicy,
      isFromList: spf.result === 'pass' && fields.fields.some(({ name }) => name === 'list-id'),
      senderSignatures: dkim
        .filter(({ domain }) => senderDomain !== null && isAligned(senderDomain, domain))
        .map(({ result }) => result),
      arc,
      trustedSealers: setting('inbound.trustedArcSealers').split(' '),
    };
    const dispositions = await Promise.all(
      author.domains.map(async (domain) => {
        const check = await checkDmarc(this.#context, domain, spf, dkim);
        // Authenticated mail costs no query.
        const isSettled = isAllowed || isAuthenticated(check);
        const ownership = isSettled ? 'foreign' : await this.#names.ownership(domain, clientAddress);
        return dispositionOf(isAuthorUncertain ? { ...check, isUncertain: true } : check, {
          ...circumstances,
          ownership,
        });
      }),
    );
    const results = { ...sender, dkim, arc, dispositions };
    const verdict = verdictOf(results, author, isAllowed);
    const findings = { ...verdict.findings, ...(sealedFields && { sealedFields }) };
    const stamp = oneClick === undefined ? [] : [`${oneClickField}: ${oneClick}`];
    return { ...verdict, findings, headerLines: [resultsField(hostname, results), ...stamp] };
  }
}

function reverseDnsVerdict({ result, name }: ReverseDns): Verdict {
  if (result === 'temperror') return { kind: 'accept', reasons: [{ check: 'iprev', result }] };
  const reason = { check: 'iprev', result, ...(name === null ? { score: missingReverseDnsScore } : { detail: name }) };
  return { kind: 'accept', reasons: [reason], findings: { clientName: name } };
}
