/** Describes a message that was not received over SMTP, and so has no envelope. */
import { hash } from 'node:crypto';
import type { Clock } from '../../runtime/base/clock.ts';
import { timeOrderedId } from '../../runtime/base/ids.ts';
import type { Random } from '../../runtime/base/random.ts';
import { headerFacts } from './header-facts.ts';
import type { IncomingMessage } from './message.ts';
import { packedStructureOf } from './mime/packed.ts';

export function importedMessage(
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  bytes: Uint8Array,
): IncomingMessage {
  const nowMs = clock.nowMs();
  return {
    mailId: timeOrderedId(nowMs, random),
    body: { hash: hash('sha256', bytes, 'base64url'), sizeBytes: bytes.byteLength },
    header: headerFacts(bytes).facts,
    envelope: { reversePath: '', submitter: null, tenant: null, stream: null, tags: [] },
    receivedAtMs: nowMs,
    structure: packedStructureOf(bytes),
  };
}
