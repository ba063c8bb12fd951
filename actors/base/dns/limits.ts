/** The limits of the DNS resolver. */
export interface DnsLimits {
  /** Answers in the cache. */
  readonly dnsNamesMax: number;
  /** Used where the TTL of an answer is not known. */
  readonly dnsTtlMs: number;
  readonly dnsNegativeTtlMs: number;
  readonly dnsTtlMsMax: number;
  /** For one lookup, including its retries. */
  readonly dnsMsMax: number;
}

export const dnsLimits: DnsLimits = {
  dnsNamesMax: 5_000,
  dnsTtlMs: 5 * 60_000,
  dnsNegativeTtlMs: 60_000,
  dnsTtlMsMax: 60 * 60_000,
  dnsMsMax: 20_000,
};
