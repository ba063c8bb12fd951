/** All actor kinds of a node, and the features that this version announces to its cluster. */
import { kinds as mailKinds } from '../actors/kinds.ts';
import { clusterActor } from '../cluster/membership/metadata/cluster-actor.ts';
import { featuresOfProgram } from '../cluster/membership/metadata/features.ts';
import type { ActorKind } from '../runtime/actor/actor.ts';

export const kinds: ReadonlyMap<string, ActorKind> = new Map([...mailKinds, [clusterActor.kind, clusterActor]]);

export const features: readonly string[] = featuresOfProgram(kinds.values());
