/**
 * The rows `['s', authority, node]`: the CA key, encrypted for each node (`cluster/identity/sealing.ts`).
 *
 * Guarantees: once all nodes support encryption, no row holds the key in clear. The key of a CA that no longer signs is
 * deleted.
 * Leaves to others: authorization, and the rows of the map (`cluster-actor.ts`).
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { authorityName } from './authority.ts';
import { unfitSealed } from './cluster-rules.ts';
import { caKeyNotHere } from './codes.ts';
import { feature, isOn } from './features.ts';
import type { ClusterAnswers, ClusterCommand, ClusterMap, SealedKeys } from './protocol.ts';

/** As it was kept before it was sealed, in clear. */
const clearKey = ['k'] as const;
const sealedKey = (authority: string, node: string): readonly string[] => ['s', authority, node];
/** One of each name that was ever given. */
const rowsMax = 1_000;

export function keepFirstKey(turn: Turn, { caCertificate, caKey }: ClusterCommand & { kind: 'found' }): void {
  if (typeof caKey === 'string') turn.put(clearKey, caKey);
  else keepSealed(turn, authorityName(caCertificate), caKey);
}

export function keepSealed(turn: Turn, authority: string, sealed: SealedKeys): void {
  const refusal = unfitSealed(sealed);
  if (refusal !== null) throw refusal;
  for (const [node, text] of Object.entries(sealed)) turn.put(sealedKey(authority, node), text);
}

/** Of the authority that signs; what is for another one came too late, or too early. */
export function sealCa(turn: Turn, map: ClusterMap, { authority, sealed }: ClusterCommand & { kind: 'sealCa' }): void {
  if (authority !== authorityName(map.caCertificate)) return;
  keepSealed(turn, authority, sealed);
  const there = sealedFor(turn, authority);
  const isForAll = map.nodes.every(({ id, state }) => state === 'removed' || there.includes(id));
  if (isForAll && isOn(map, feature.sealedCa)) turn.delete(clearKey);
}

export function forgetKey(turn: Turn, certificate: string): void {
  const authority = authorityName(certificate);
  for (const node of sealedFor(turn, authority)) turn.delete(sealedKey(authority, node));
  turn.delete(clearKey);
}

/** The key as it is for whoever asks. @throws {OperationError} `caKeyNotHere` */
export function readCa(view: View, { caCertificate: certificate }: ClusterMap): ClusterAnswers['ca'] {
  const authority = authorityName(certificate);
  const clear = view.get<string>(clearKey);
  const key = clear ?? view.get<string>(sealedKey(authority, view.principal.id));
  if (key === undefined) throw caKeyNotHere(view.principal.id);
  return { certificate, key, isClear: clear !== undefined, sealedFor: sealedFor(view, authority) };
}

function sealedFor(view: View, authority: string): readonly string[] {
  return view.range({ prefix: ['s', authority], limit: rowsMax }).map(({ key }) => String(key[2]));
}
