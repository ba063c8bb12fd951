/**
 * Which TLS a host must or may have. A port: MTA-STS (RFC 8461) and DANE (RFC 7672) will answer it later.
 *
 * `opportunistic` does not check the certificate (RFC 7435): who could forge it could as well leave out the STARTTLS.
 * Where STARTTLS or the handshake fails, the same host is tried once more in clear. Verified it must be where a password
 * follows, and where a setting requires TLS; on loopback nobody is on the way who could pretend to be another.
 */
export type TlsMode = 'none' | 'opportunistic' | 'required' | 'implicit';

export interface TlsDecision {
  readonly mode: TlsMode;
  /** Whether the certificate must be valid for the host's name. */
  readonly isVerified: boolean;
  /** For `AttemptResult.tls.policy`. */
  readonly name: string;
}

export interface TlsTarget {
  /** Key of the delivery domain. */
  readonly domain: string;
  /** As the MX record or the route names it. */
  readonly host: string;
  /** What a setting says about the relay, the route or the domain; null: nothing. */
  readonly setting: TlsMode | null;
  readonly hasPassword: boolean;
  readonly isLoopback: boolean;
}

export interface TlsPolicy {
  decide(target: TlsTarget): Promise<TlsDecision>;
}

export const opportunisticTls: TlsPolicy = {
  decide({ setting, hasPassword, isLoopback }) {
    const mode = setting ?? 'opportunistic';
    const isVerified = !isLoopback && mode !== 'none' && (hasPassword || mode !== 'opportunistic');
    return Promise.resolve({ mode, isVerified, name: mode });
  },
};
