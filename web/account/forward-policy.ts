import type { ForwardPolicy } from '../../actors/edge/http/self-service/shapes.ts';

/** Explains the operator's limit on forwards. Returns null if there is none. */
export function describePolicy({ allowed, domains }: ForwardPolicy): string | null {
  if (allowed === 'anywhere') return null;
  if (allowed === 'none') return 'Your administrator has turned off new forwards.';
  return `You can forward only to addresses on this server${domains.map((domain) => ` or at ${domain}`).join('')}.`;
}
