/** The types and the safety rule for recipients that go to the relay host of their domain. */
import type { DomainRelay } from '../../directory/local-domain/protocol.ts';
import { type Address, isHostable } from '../../mail/address.ts';

/** An address of a relay domain that does not exist here. */
export interface RelayRecipient {
  readonly address: Address;
  /** The local part without its detail. */
  readonly base: string;
  readonly relay: DomainRelay;
}

/** What an unauthenticated client has said about itself. */
export interface InboundClient {
  readonly heloName: string | null;
  readonly reversePath: string;
}

/**
 * `unverified`: the relay host gave no answer about the recipient, and none is remembered.
 * `loop`: the client is the relay host itself, which asks because it does not know the recipient either.
 */
export type RelayVerdict = 'exists' | 'unknown' | 'unverified' | 'loop';

export interface RelayVerifier {
  /** @throws {OperationError} if the core cannot answer */
  verify(recipient: RelayRecipient, client: InboundClient | null): Promise<RelayVerdict>;
}

/**
 * False if the local part could name another destination, as `a%b`, `b!a` and `"a@b"` do. The relay host usually trusts this
 * cluster, so it would forward such mail to anywhere. Compatibility forms such as U+FF20 count, since a server may fold them.
 */
export function isRelayable(address: Address): boolean {
  return isHostable(address) && !/[@%!]/.test(address.local.normalize('NFKC'));
}
