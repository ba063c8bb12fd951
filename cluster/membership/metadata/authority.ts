/**
 * The cluster CA in the cluster map, and the steps of a rotation. Pure.
 *
 *     one CA ──begin──> both trusted ──all trust the new one──> the new one signs ──all use its certificates──> one CA
 *
 * Guarantees: no node presents a certificate that another member, even one that is down, does not trust. Each step waits until
 * every member has the previous one on disk.
 * Leaves to others: keys and certificates (`cluster/identity/`), rows (`authority-commands.ts`).
 */
import { hash } from 'node:crypto';
import type { ClusterMap, NodeRecord } from './protocol.ts';

/** By which nodes name one to each other: SHA-256 of its certificate's text, base64url. */
export const authorityName = (certificatePem: string): string => hash('sha256', certificatePem.trim(), 'base64url');

/** PEM of each that is trusted now; the one that signs is first. */
export function authoritiesOf({
  caCertificate,
  nextCa,
  formerCa,
}: Pick<ClusterMap, 'caCertificate' | 'nextCa' | 'formerCa'>): readonly string[] {
  return [caCertificate, nextCa, formerCa].filter((each) => each !== undefined);
}

export interface AuthorityChange {
  /** `trust`: all learn to trust the new one. `renew`: all get a certificate by it. */
  readonly step: 'trust' | 'renew';
  /** Who has not done this step yet. */
  readonly waitsFor: readonly NodeRecord[];
  readonly members: number;
}

/** Null: there is one authority, and nothing under way. */
export function authorityChange(map: ClusterMap): AuthorityChange | null {
  const { nextCa, formerCa, caCertificate } = map;
  const members = map.nodes.filter(({ state }) => state !== 'removed');
  const those = (hasDone: (node: NodeRecord) => boolean) => ({
    waitsFor: members.filter((node) => !hasDone(node)),
    members: members.length,
  });
  if (nextCa !== undefined) {
    const name = authorityName(nextCa);
    return { step: 'trust', ...those(({ authorities }) => authorities?.trusts.includes(name) === true) };
  }
  if (formerCa === undefined) return null;
  const name = authorityName(caCertificate);
  return { step: 'renew', ...those(({ authorities }) => authorities?.shows === name) };
}

/** The next step, if all have done the one before. */
export function stepAuthority(map: ClusterMap): ClusterMap {
  const change = authorityChange(map);
  if (change === null || change.waitsFor.length > 0) return map;
  const { nextCa, formerCa: _, ...rest } = map;
  return nextCa === undefined ? rest : { ...rest, caCertificate: nextCa, formerCa: map.caCertificate };
}
