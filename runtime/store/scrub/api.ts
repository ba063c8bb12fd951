/** The calls of `ringpost store verify` to the core thread. `runtime/node/node-scrub.ts` implements them. */
import { coreMethod } from '../../threads/core-method.ts';
import type { SuppliedBody } from './damage.ts';
import type { ScrubState } from './state.ts';

export interface ScrubReport {
  readonly node: string;
  /** True while a pass that was started by `verify` is running. */
  readonly isVerifying: boolean;
  readonly state: ScrubState;
}

export const scrubApi = {
  verify: coreMethod<void, ScrubReport>('verifyStore'),
  report: coreMethod<void, ScrubReport>('scrubReport'),
  supply: coreMethod<SuppliedBody, boolean>('supplyDamagedBody'),
};
