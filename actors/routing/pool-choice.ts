/** Chooses the IP pool of a tracked message from the settings `pools.senders` and `pools.streams`. */
import type { SettingReader } from '../live-settings.ts';
import type { Envelope } from '../mail/message.ts';
import { isBulk } from '../mail/tracking.ts';

/** Returns undefined if no entry applies. The message then leaves like untracked mail. */
export function assignedPool(
  setting: SettingReader,
  envelope: Pick<Envelope, 'reversePath' | 'stream'>,
): string | undefined {
  const sender = envelope.reversePath.toLowerCase();
  const streams = [envelope.stream?.toLowerCase(), isBulk(envelope) ? 'bulk' : 'transactional'];
  return (
    lookUp(setting('pools.senders'), [sender, sender.slice(sender.lastIndexOf('@') + 1)]) ??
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
