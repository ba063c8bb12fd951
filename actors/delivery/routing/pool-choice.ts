/** Chooses the IP pool of a tracked message by `pools.senders`, then by the sender's own request, then by `pools.streams`. */
import type { SettingReader } from '../../base/live-settings.ts';
import type { Envelope } from '../../mail/message.ts';
import { isBulk } from '../../mail/tracking.ts';
import { poolNamePattern } from '../pools/protocol.ts';

/**
 * Returns undefined if nothing applies. The message then leaves like untracked mail.
 * @param asked the pool that the sender named. It cannot take a sender out of the pool that the operator assigned.
 */
export function assignedPool(
  setting: SettingReader,
  envelope: Pick<Envelope, 'reversePath' | 'stream'>,
  asked = '',
): string | undefined {
  const sender = envelope.reversePath.toLowerCase();
  const streams = [envelope.stream?.toLowerCase(), isBulk(envelope) ? 'bulk' : 'transactional'];
  return (
    lookUp(setting('pools.senders'), [sender, sender.slice(sender.lastIndexOf('@') + 1)]) ??
    // The name becomes part of the key of a queue.
    (poolNamePattern.test(asked) ? asked : undefined) ??
    lookUp(setting('pools.streams'), streams)
  );
}

/** @param entries in their canonical form: `KEY=POOL`, separated by single spaces */
function lookUp(entries: string, keys: readonly (string | undefined)[]): string | undefined {
  if (entries === '') return undefined;
  const padded = ` ${entries} `;
  for (const key of keys) {
    const at = key === undefined ? -1 : padded.indexOf(` ${key}=`);
    if (at >= 0) return padded.slice(at + key!.length + 2, padded.indexOf(' ', at + 1));
  }
  return undefined;
}
