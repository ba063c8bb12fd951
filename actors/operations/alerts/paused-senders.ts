/** Reads the senders that were paused for their rates, for the alert SenderPaused. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { FeatureCheck } from '../../../runtime/node/feature-check.ts';
import { senders, type SenderState } from '../../tracking/senders/protocol.ts';

/** The other alerts wait for this query. */
const options = { principal: { kind: 'node', id: 'alerts' }, timeoutMs: 1_500 } as const;

/** Returns null if they cannot be read now. An operator's own pause needs no alert. */
export async function pausedSenders(core: CoreApi, feature: FeatureCheck): Promise<readonly SenderState[] | null> {
  if (!(await feature.isOn())) return null;
  try {
    const page = await core.query(senders, { kind: 'list', after: null, limit: 1_000, isPausedOnly: true }, options);
    return page.senders.filter(({ pause }) => pause?.cause !== 'operator');
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}
