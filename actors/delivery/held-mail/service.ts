/** Tends the partitions of the held mail that this node leads, when they ask for it. Without held mail, it loads and runs nothing. */
import { runAnnounced } from '../../../runtime/actor/announced-work.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Random } from '../../../runtime/base/random.ts';
import type { Core } from '../../../runtime/node/core.ts';
import type { Service } from '../../../runtime/node/service.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { MetricTable, ReadingsOf } from '../../../runtime/observe/metric-table.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { heldMail, pools, tendEveryMs } from './protocol.ts';
import type { Origins } from './tend.ts';

export const heldMailMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_held_messages: { help: 'Messages that wait for a moderator, in the shards that this node leads.' },
    ringpost_held_bytes: {
      help: 'The size of the messages that wait for a moderator, in the shards that this node leads.',
    },
    ringpost_quarantined_messages: { help: 'Messages in quarantine, in the shards that this node leads.' },
    ringpost_quarantined_bytes: { help: 'The size of the messages in quarantine, in the shards that this node leads.' },
  },
} as const satisfies MetricTable;

interface ServiceParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Pick<Logger, 'warn'>;
}

const principal = { kind: 'node', id: heldMail.kind } as const;
const warningsMax = 5;
const readingMsMax = 2_000;

export function heldMailService({ clock, random, log }: ServiceParts, origins: Origins): Service {
  let node: Core;
  let api: CoreApi;
  let unwatch: (() => void) | undefined;
  const announced = new Set<string>();
  /** By partition: the domains whose notices reached no person at its last check. */
  const untold = new Map<string, { readonly domains: readonly string[]; readonly untilMs: number }>();
  const isLed = (key: string): boolean => node.log.serves(shardOf(heldMail.kind, key, api.shardCount));
  const untoldDomains = (): string[] => [
    ...new Set(
      [...untold].flatMap(([key, { domains, untilMs }]) =>
        isLed(key) && clock.monotonicMs() < untilMs ? domains : [],
      ),
    ),
  ];

  const tend = async (key: string): Promise<void> => {
    const { tendHeldMail } = await import('./tend.ts');
    await tendHeldMail(
      { core: api, clock, random, principal, ...origins },
      heldMail.ref(key),
      (domains) => void untold.set(key, { domains, untilMs: clock.monotonicMs() + 3 * tendEveryMs }),
    );
  };

  return {
    attach: (core) => void (node = core),
    start(core) {
      api = core;
      unwatch = runAnnounced(node.engine, {
        kind: heldMail.kind,
        // A timer that is due exactly at the end of the period would be missed.
        repeatMsMax: 2 * tendEveryMs,
        announced: (key) => void announced.add(key),
        run: tend,
        failed: (err) => log.warn({ err }, 'could not expire held mail or notify its reviewers; will retry'),
      });
    },
    stop() {
      unwatch?.();
      return Promise.resolve();
    },
    levels: () => Promise.resolve(untold.size === 0 ? null : { heldMailUnseen: untoldDomains().length }),
    warnings: () =>
      untoldDomains()
        .slice(0, warningsMax)
        .map((domain) => ({
          code: 'heldMailUnseen',
          what: `held or quarantined mail of ${domain} will expire, and its notice reaches no person`,
          cure: `review it; repair the forward that bounces, or run "ringpost domain set ${domain} --postmaster ADDRESS" with an address that is read`,
        })),
    async readings(): Promise<ReadingsOf<typeof heldMailMetrics>> {
      const led = [...announced].filter(isLed);
      const options = { principal, timeoutMs: readingMsMax };
      try {
        const usages = await Promise.all(led.map((key) => api.query(heldMail.ref(key), { kind: 'usage' }, options)));
        const pooled = await Promise.all(
          led.flatMap((key) => pools.map((pool) => api.query(heldMail.ref(key), { kind: 'usage', pool }, options))),
        );
        return {
          ringpost_quarantined_messages: pooled.reduce((sum, { all }) => sum + all.messages, 0),
          ringpost_quarantined_bytes: pooled.reduce((sum, { all }) => sum + all.sizeBytes, 0),
          ringpost_held_messages: usages.reduce((sum, { all }) => sum + all.messages, 0),
          ringpost_held_bytes: usages.reduce((sum, { all }) => sum + all.sizeBytes, 0),
        };
      } catch (error) {
        if (!(error instanceof OperationError)) throw error;
        return {
          ringpost_held_messages: null,
          ringpost_held_bytes: null,
          ringpost_quarantined_messages: null,
          ringpost_quarantined_bytes: null,
        };
      }
    },
  };
}
