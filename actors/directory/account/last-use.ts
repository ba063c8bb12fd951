/** Records when a credential was last used, to the hour. A login neither waits for the record nor fails without it. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { FeatureCheck } from '../../../runtime/node/feature-check.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { accounts, isUseRecorded } from './protocol.ts';
import type { TokenMatch } from './token-match.ts';

interface Recorder {
  readonly feature: FeatureCheck;
  /** By credential id. It limits the commands while one is in flight, or while they fail. */
  readonly sentMs: LruCache<string, number>;
}

const resendMs = 60_000;
const rememberedMax = 10_000;
const recorders = new WeakMap<CoreApi, Recorder>();

export function recordUse(core: CoreApi, clock: Clock, { facts, credential }: TokenMatch): void {
  if (isUseRecorded(credential, clock.nowMs())) return;
  const recorder: Recorder = recorders.get(core) ?? {
    feature: new FeatureCheck(core, clock, '0.2.0'),
    sentMs: new LruCache(rememberedMax),
  };
  recorders.set(core, recorder);
  if (clock.monotonicMs() < (recorder.sentMs.peek(credential.id) ?? -Infinity) + resendMs) return;
  recorder.sentMs.set(credential.id, clock.monotonicMs());
  void send(core, recorder.feature, facts.accountId, credential.id);
}

async function send(core: CoreApi, feature: FeatureCheck, accountId: string, credentialId: string): Promise<void> {
  const principal = { kind: 'account', id: accountId } as const;
  try {
    if (await feature.isOn())
      await core.ask(accounts.ref(accountId), { kind: 'recordUse', credentialId }, { principal });
  } catch (error) {
    // A later login tries again.
    if (!(error instanceof OperationError)) throw error;
  }
}
