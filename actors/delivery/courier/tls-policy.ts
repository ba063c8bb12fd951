/**
 * Decides which TLS a host requires under the operator's settings. `policy/` adds the MTA-STS and DANE policies of recipient domains.
 *
 * `opportunistic` does not verify the certificate (RFC 7435), because an attacker who can forge one can also strip STARTTLS. If
 * STARTTLS or the handshake fails, the host is retried in clear text. The certificate is verified when a password follows or a
 * setting requires TLS, except on loopback, where nothing can intercept the connection.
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
