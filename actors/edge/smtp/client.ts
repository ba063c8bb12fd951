/** Who is on the other end of a session. Relaying, signing and inspection all depend on this one value. */
import type { Account } from './dialogue.ts';
import type { UnixUser } from './local/unix-users.ts';

/** A client that may send without a login. */
export type UnauthenticatedSubmitter =
  /** Its address is in `smtp.trustedNetworks`. */
  | { readonly kind: 'trusted' }
  /** A program on `sendmail.socket`. The user is null until the program has proved it (`local/user-proof.ts`). */
  | { readonly kind: 'local'; readonly user: UnixUser | null; readonly isPickup?: boolean };

/** What the connection alone says about the client. */
export type Peer = { readonly kind: 'anonymous' } | UnauthenticatedSubmitter;

/** A login takes precedence, so an account keeps its sender rules inside a trusted network. */
export type Client = Peer | { readonly kind: 'authenticated'; readonly account: Account };

export const anonymousPeer: Peer = { kind: 'anonymous' };

/** Whether the client is the node itself, with a file of the sendmail spool. */
export const isPickup = (client: Client): boolean => client.kind === 'local' && client.isPickup === true;

/** Whether the client may send to domains that are not hosted here. */
export const mayRelay = ({ kind }: Client): boolean => kind !== 'anonymous';

/** Whether the client may use `%` and `!` in a recipient. A trusted host may be passing on mail from anyone. */
export const mayUseRoutes = ({ kind }: Client): boolean => kind === 'authenticated' || kind === 'local';
