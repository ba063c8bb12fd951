/** The methods and capabilities of the types that only the user's own account has. */
import { type Caller, capability, type JmapServices, type MethodTable } from '../call.ts';
import { identityMethods } from './identity.ts';
import { quotaMethods } from './quota.ts';
import { sieveCapability } from './sieve.ts';
import { submissionCapability } from './submission-envelope.ts';
import { submissionMethods } from './submission.ts';
import { vacationMethods } from './vacation.ts';

export const sendingMethods: MethodTable = {
  ...identityMethods,
  ...submissionMethods,
  ...vacationMethods,
  ...quotaMethods,
};

/** The capability objects of the session and of the user's own account, by URN. */
export function sendingCapabilities(
  _services: JmapServices,
  _caller: Caller,
): Record<'session' | 'account', Record<string, object>> {
  const plain = { [capability.vacation]: {}, [capability.quota]: {} };
  return {
    session: { ...plain, [capability.submission]: {}, [capability.sieve]: { implementation: 'Ringpost' } },
    account: { ...plain, [capability.submission]: submissionCapability, [capability.sieve]: sieveCapability },
  };
}
