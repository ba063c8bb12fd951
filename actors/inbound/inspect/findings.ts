import type { SenderClaims } from '../../mail/message.ts';

/** What inspectors find out for later inspectors. A finding is absent if its check did not run. */
export interface Findings {
  /**
   * The client's address or the authenticated sender is on an allow list. Checks of reputation, policy and spam let it pass;
   * virus scanners do not. It overrides DMARC, so it must never rest on a sender address that anyone can claim.
   */
  readonly isAllowed?: boolean;
  /** The last recipient for which an allow list covers the client or the envelope sender. */
  readonly allowedRecipient?: string;
  /** For `Envelope.claims`. */
  readonly claims?: SenderClaims;
  /** The forward-confirmed reverse DNS name of the client, or null if it has none. */
  readonly clientName?: string | null;
  /** True if SPF passed for the envelope sender. Known from MAIL on. */
  readonly isSpfPass?: boolean;
  /** Present if the author is not authenticated, no exemption or policy applies, and no DNS failure may be the cause. */
  readonly unprovenSender?: { readonly domain: string; readonly spf: SpfResult };
  /** The normalised From address, if SPF or DKIM passed for a domain that is aligned with it. Otherwise null. */
  readonly authenticatedAuthor?: string | null;
  /** For the trace: the From address, if it differs from the envelope sender. */
  readonly headerFrom?: string;
  /** Set if the author is not authenticated, and a DNS failure may be the cause. */
  readonly isAuthorUncertain?: true;
  /** The signals for an author who poses as someone in the domain of the recipients. */
  readonly imitates?: readonly ('colleagueName' | 'lookAlikeDomain')[];
  /** Points that count only for one mailbox, in addition to the score of the message. */
  readonly personalScores?: readonly { readonly mailboxId: string; readonly points: number }[];
  /** The header fields whose addition would break a signature that verified, in lower case. */
  readonly sealedFields?: readonly string[];
  /** One entry for each From domain that has a DMARC policy and was evaluated without a DNS failure. */
  readonly dmarc?: readonly DmarcFinding[];
}

export type DmarcPolicy = 'none' | 'quarantine' | 'reject';
export type SpfResult = 'none' | 'neutral' | 'pass' | 'fail' | 'softfail' | 'temperror' | 'permerror';
export type DkimResult = 'none' | 'pass' | 'fail' | 'policy' | 'neutral' | 'temperror' | 'permerror';

/** A row of an aggregate report (RFC 9990 §3.1.1), without its count. Domains are lower-case A-labels. */
export interface DmarcFinding {
  readonly sourceIp: string;
  readonly headerFrom: string;
  /** The domain of the reverse-path. Empty for the null path. */
  readonly envelopeFrom: string;
  readonly published: PublishedDmarcPolicy;
  /** The results after alignment. DMARC passes if either one does. */
  readonly evaluated: { readonly dkim: 'pass' | 'fail'; readonly spf: 'pass' | 'fail' };
  /** What sender authentication asked for. Without enforcement (`Outcome.isEnforced`) it was not applied. */
  readonly disposition: DmarcPolicy;
  /** Why the disposition differs from the published policy, or null if it does not. */
  readonly override: {
    readonly type: 'local_policy' | 'trusted_forwarder' | 'policy_test_mode';
    readonly comment: string;
  } | null;
  readonly dkim: readonly { readonly domain: string; readonly selector: string; readonly result: DkimResult }[];
  /** For the null path, the domain is the HELO name. */
  readonly spf: { readonly domain: string; readonly result: SpfResult };
}

export interface PublishedDmarcPolicy {
  /** The domain at which the record was found. */
  readonly domain: string;
  readonly p: DmarcPolicy;
  readonly sp: DmarcPolicy;
  readonly np: DmarcPolicy | null;
  readonly adkim: 'r' | 's';
  readonly aspf: 'r' | 's';
  readonly isTesting: boolean;
  readonly fo: string | null;
  /** The URIs of the `rua` tag as published. They are neither validated nor authorised. */
  readonly rua: readonly string[];
}
