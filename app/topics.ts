/** The kinds of topics that features publish, so that worker threads learn about changes without polling the actors. */
import { clusterSettings, type SettingsAnswers } from '../actors/base/settings/protocol.ts';
import type { ChangeHints } from '../cluster/rpc/change-hints.ts';
import type { ActorRef } from '../runtime/actor/actor.ts';
import type { Engine } from '../runtime/actor/engine.ts';
import type { Outcome } from '../runtime/actor/request.ts';
import type { Clock } from '../runtime/base/clock.ts';
import type { Topic } from '../runtime/node/core-target.ts';
import { followed } from '../runtime/node/followed.ts';
import { settingCatalogue } from './catalogues.ts';

export interface TopicSources {
  /** Reports changes of the actors that this node leads. */
  readonly engine: Pick<Engine, 'watch' | 'watchKind' | 'watchAnnounced' | 'watchServed'>;
  /** Reports changes of the actors that other nodes lead. A null key means that any actor of the kind may have changed. */
  readonly hints: Pick<ChangeHints, 'listen' | 'wasLinked'>;
  /** Reaches an actor on any node. */
  readonly router: Pick<Engine, 'query'>;
  readonly clock: Clock;
}

export type TopicMaker = (sources: TopicSources) => Topic;

/** The actor may have no leader, and no event signals that one has been elected. */
const retryMs = 2_000;

/** Publishes all settings without their secrets. */
export const currentSettings: TopicMaker = followedQuery(clusterSettings, { kind: 'all' }, (outcome) =>
  outcome.ok ? { ...settingCatalogue.defaults, ...(outcome.answer as SettingsAnswers['all']) } : undefined,
);

/**
 * Publishes the result of a query, at once and after every change of the actor, whose kind must be hinted.
 * @param valueOf returns undefined to ask again later
 */
export function followedQuery(
  actor: ActorRef,
  query: { readonly kind: string },
  valueOf: (outcome: Outcome) => unknown,
): TopicMaker {
  const principal = { kind: 'node', id: actor.kind } as const;
  return ({ engine, hints, router, clock }) =>
    followed({
      clock,
      read: (done) => router.query({ ...actor, query, principal }, (outcome) => done(valueOf(outcome))),
      changes: [(changed) => engine.watch(actor, changed), (changed) => hints.listen(actor.kind, changed)],
      againMs: retryMs,
    });
}

/** Publishes the key of each actor of a hinted kind that changes, or null when any of them may have changed. */
export function changedKeys({ kind }: { readonly kind: string }): TopicMaker {
  return ({ engine, hints }) =>
    (publish) => {
      const subscriptions = [engine.watchKind(kind, publish), hints.listen(kind, publish)];
      return () => {
        for (const unsubscribe of subscriptions) unsubscribe();
      };
    };
}

/**
 * Publishes true while `changedKeys` misses no change, which ends with the node's first link. It repeats true when a shard is served
 * again, because the commits of an earlier term are not reported.
 */
export function seesAllChanges({ kind }: { readonly kind: string }): TopicMaker {
  return ({ engine, hints }) =>
    (publish) => {
      let seesAll = true;
      const update = (): void => {
        if (!seesAll) return;
        seesAll = !hints.wasLinked;
        publish(seesAll);
      };
      const subscriptions = [engine.watchServed(update), hints.listen(kind, update)];
      update();
      return () => {
        for (const unsubscribe of subscriptions) unsubscribe();
      };
    };
}

/** Publishes the key of each actor of a kind that has work due and is led by this node. */
export function announcedKeys({ kind }: { readonly kind: string }, announceMsMax: number): TopicMaker {
  return ({ engine }) =>
    (publish) =>
      engine.watchAnnounced(kind, publish, announceMsMax);
}
