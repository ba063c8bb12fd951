/** All actor kinds of a node, and the features that this version announces to its cluster. */
import { withProtection } from '../actors/base/protected-kinds.ts';
import { mailFlags } from '../actors/base/mail-flags.ts';
import { withStoredRows } from '../actors/base/stored-rows.ts';
import { featuresOfProgram } from '../cluster/membership/metadata/features.ts';
import type { ActorKind } from '../runtime/actor/actor.ts';
import { collect, featureList, merged } from './features.ts';

const declared = await collect(({ kinds }) => kinds?.());

export const kinds: ReadonlyMap<string, ActorKind> = new Map(
  Object.entries(merged(declared.map((kind) => ({ [kind.kind]: withProtection(withStoredRows(kind)) })))),
);

export const hintedKinds: readonly string[] = featureList.flatMap((feature) => feature.hintedKinds ?? []);

export const features: readonly string[] = featuresOfProgram(kinds.values(), mailFlags);
