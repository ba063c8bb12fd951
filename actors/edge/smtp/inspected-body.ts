/** Determines the bytes to store after the inspectors have run, and keeps a changed message within the limits. */
import { hashBody } from '../../../runtime/store/body-hash.ts';
import type { Assessment } from '../../inbound/inspect/assessment.ts';
import { withForeignSpamFieldsRenamed } from '../../inbound/inspect/foreign-spam-fields.ts';
import type { BodyCollector, CollectedBody } from '../listener/body-collector.ts';
import { type Reply, replies } from './replies.ts';

export interface InspectedBody extends CollectedBody {
  /** The message before its spam fields were renamed, which is the one to forward. */
  readonly unrenamed?: CollectedBody;
}

/** Returns the body, or the reply that refuses a message that has grown too much. */
export function inspectedBody(
  received: CollectedBody,
  assessment: Assessment,
  collector: BodyCollector,
): InspectedBody | Reply {
  const renamed = withForeignSpamFieldsRenamed(assessment.bytes ?? received.bytes, received.bytes);
  const changed = renamed ?? assessment.bytes;
  if (changed === null) return received;
  const problem = collector.holdChanged(changed.length);
  if (problem !== null) return replies[problem];
  if (renamed === null) return bodyOf(changed);
  return { ...bodyOf(renamed), unrenamed: assessment.bytes === null ? received : bodyOf(assessment.bytes) };
}

function bodyOf(changed: Uint8Array<ArrayBuffer>): CollectedBody {
  // The buffer is transferred to the core thread, so it must hold nothing else.
  const bytes = changed.length === changed.buffer.byteLength ? changed : new Uint8Array(changed);
  return { bytes, ...hashBody(bytes) };
}
