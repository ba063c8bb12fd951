/**
 * How long an edge waits until a mail is on the disks of a majority. A large one crosses the network twice, to the leader and to its
 * followers; who gives up too early has the client send all of it again, and again.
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
