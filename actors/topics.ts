/** The topics that worker threads subscribe to, so that they learn about changes without polling the actors. */
import type { Engine } from '../runtime/actor/engine.ts';
import type { Clock } from '../runtime/base/clock.ts';
import type { Topic } from '../runtime/node/core-target.ts';
import { followed } from '../runtime/node/followed.ts';
import { accounts } from './directory/account/protocol.ts';
import { addresses } from './directory/address/protocol.ts';
import { clusterCertificates } from './operations/certificates/protocol.ts';
import { announceMsMax, deliveryDomains, deliveryDueTopic } from './delivery/delivery-domain/protocol.ts';
import { accountChangedTopic } from './edge/smtp/known-accounts.ts';
import { addressChangedTopic, domainChangedTopic } from './edge/smtp/known-addresses.ts';
import { localDomains } from './directory/local-domain/protocol.ts';
import { defaultSettings } from './base/settings/lookup.ts';
import { clusterSettings, type SettingsAnswers } from './base/settings/protocol.ts';
import { lessonsAnnounceMs, lessonsDueTopic, spamLessons } from './inbound/spam-lessons/protocol.ts';
import { type RegistryAnswers, webhookRegistry, webhooksTopic } from './tracking/webhooks/protocol.ts';

export interface TopicSources {
  /** Reports changes of the actors that this node leads. */
  readonly engine: Pick<Engine, 'watch' | 'watchKind' | 'watchAnnounced'>;
  /** Reports changes of the actors that other nodes lead. A null key means that any actor of the kind may have changed. */
  readonly hints: { listen(kind: string, changed: (key: string | null) => void): () => void };
  /** Reaches an actor on any node. */
  readonly router: Pick<Engine, 'query'>;
  readonly clock: Clock;
}

export const settingsTopic = 'settings';

/** The kinds of actors whose state the workers cache. Every node must be notified of their changes. */
export const hintedKinds: readonly string[] = [
  clusterSettings.kind,
  addresses.kind,
  accounts.kind,
  localDomains.kind,
  clusterCertificates.kind,
  webhookRegistry.kind,
];

const settingsRetryMs = 2_000;

export function mailTopics(sources: TopicSources): ReadonlyMap<string, Topic> {
  return new Map<string, Topic>([
    [settingsTopic, currentSettings(sources)],
    [webhooksTopic, enabledWebhooks(sources)],
    [addressChangedTopic, changedKeys(sources, addresses.kind)],
    [accountChangedTopic, changedKeys(sources, accounts.kind)],
    [domainChangedTopic, changedKeys(sources, localDomains.kind)],
    // The key of each delivery domain that has mail due and is led by this node.
    [deliveryDueTopic, (publish) => sources.engine.watchAnnounced(deliveryDomains.kind, publish, announceMsMax)],
    [lessonsDueTopic, (publish) => sources.engine.watchAnnounced(spamLessons.kind, publish, lessonsAnnounceMs)],
  ]);
}

/** Publishes all settings without their secrets, at once and after every change. */
export function currentSettings({ engine, hints, router, clock }: TopicSources): Topic {
  const principal = { kind: 'node', id: 'settings' } as const;
  return followed({
    clock,
    read: (done) =>
      router.query({ ...clusterSettings, query: { kind: 'all' }, principal }, (outcome) => {
        done(outcome.ok ? { ...defaultSettings, ...(outcome.answer as SettingsAnswers['all']) } : undefined);
      }),
    changes: [
      (changed) => engine.watch(clusterSettings, changed),
      (changed) => hints.listen(clusterSettings.kind, changed),
    ],
    // The settings may have no leader, and no event signals that one has been elected.
    againMs: settingsRetryMs,
  });
}

function enabledWebhooks({ engine, hints, router, clock }: TopicSources): Topic {
  const principal = { kind: 'node', id: 'webhooks' } as const;
  return followed({
    clock,
    read: (done) =>
      router.query({ ...webhookRegistry, query: { kind: 'list' }, principal }, (outcome) => {
        if (outcome.ok) done((outcome.answer as RegistryAnswers['list']).filter(({ isEnabled }) => isEnabled).length);
        // No webhook exists while an older node can lead the shard.
        else done(outcome.error.code === 'unknownActorKind' ? 0 : undefined);
      }),
    changes: [
      (changed) => engine.watch(webhookRegistry, changed),
      (changed) => hints.listen(webhookRegistry.kind, changed),
    ],
    againMs: settingsRetryMs,
  });
}

/** Publishes the key of each actor of a kind that changes, or null when any of them may have changed. */
function changedKeys({ engine, hints }: TopicSources, kind: string): Topic {
  return (publish) => {
    const subscriptions = [engine.watchKind(kind, publish), hints.listen(kind, publish)];
    return () => {
      for (const unsubscribe of subscriptions) unsubscribe();
    };
  };
}
