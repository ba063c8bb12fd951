/**
 * The commit timeout of an edge, by message size. A large message crosses the network twice, to the leader and to its
 * followers. With too short a timeout, the client would resend it indefinitely.
 */
import { slowLinkMs } from '../../../runtime/base/slow-link.ts';

/** RFC 5321 §4.5.3.2.6 has the client wait ten minutes. Some do not. */
const clientMsMax = 240_000;

/**
 * @param msMax for a small one
 * @param sizeBytes of the mail
 */
export function commitMsFor(msMax: number, sizeBytes: number): number {
  return Math.max(msMax, Math.min(msMax + slowLinkMs(sizeBytes), clientMsMax));
}
