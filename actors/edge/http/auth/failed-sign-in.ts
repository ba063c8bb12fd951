/** Records a sign-in that failed before it proved an identity. */
import { recordAudit } from '../../../audit/record.ts';
import type { AuthRequest } from './context.ts';

/** @param target the name that was tried, if such a user exists. Any other name can be a password in the wrong field. */
export async function recordFailedSignIn(
  request: Pick<AuthRequest, 'c' | 'core' | 'clock' | 'random' | 'realm'>,
  errorCode: string,
  target: string | null = null,
): Promise<void> {
  const actor = { kind: 'anonymous', name: '', via: 'http', clientAddress: request.c.env.client.address } as const;
  const about = target === null ? {} : { target, domains: request.realm === 'account' ? [target] : [] };
  await recordAudit(
    request,
    { actor, action: 'sign-in', args: { kind: request.realm }, ...about },
    'denied',
    errorCode,
  );
}
