/** The words for the operator's limit on forwards. */
import type { ForwardPolicy } from '../../actors/edge/http/self-service/shapes.ts';

/** Returns null if there is no limit. */
export function describePolicy({ allowed, domains }: ForwardPolicy): string | null {
  if (allowed === 'anywhere') return null;
  if (allowed === 'none') return 'Your administrator has turned off forwarding by users.';
  return `You can forward only to addresses on this server${domains.map((domain) => ` or at ${domain}`).join('')}.`;
}
