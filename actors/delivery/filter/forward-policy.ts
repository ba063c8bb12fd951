/** The operator's limit on where users forward mail. It applies when a user saves a forward, and at each Sieve redirect. */
import type { SettingReader } from '../../base/live-settings.ts';

export interface ForwardPolicy {
  readonly allowed: 'anywhere' | 'internal' | 'none';
  /** The outside domains that `internal` also allows. */
  readonly domains: readonly string[];
}

/** A setting that reads as '' is unknown to a leader of an earlier version, and has its default. */
export function forwardPolicyOf(setting: SettingReader): ForwardPolicy {
  const allowed = (setting('selfService.forwards') || 'anywhere') as ForwardPolicy['allowed'];
  const domains = allowed === 'internal' ? setting('selfService.forwardDomains').split(' ') : [];
  return { allowed, domains: domains.filter((domain) => domain !== '') };
}

export async function allowsForward(
  { allowed, domains }: ForwardPolicy,
  domain: string,
  isHosted: () => Promise<boolean>,
): Promise<boolean> {
  if (allowed !== 'internal') return allowed === 'anywhere';
  return domains.includes(domain) || (await isHosted());
}
