/**
 * The core's side of `CoreTarget`: it passes the commands and queries of the edges to the engine, and reads bodies from the store.
 * It serves only this node. Topics and inspections are tables that the composition root extends.
 */
import { actorKeys } from '../actor/actor-keys.ts';
import { searchActors } from '../actor/actor-search.ts';
import { type ControlRequest, sortsOfWork } from '../actor/control/protocol.ts';
import { searchTerms } from '../actor/term-search.ts';
import { findSubjects, eventsOf, manyEventsOf } from '../actor/history.ts';
import { describeDeadLetters } from '../actor/dead-letters.ts';
import { undeliveredNotices } from '../actor/outbox.ts';
import type { Settle } from '../actor/request.ts';
import { shardOf } from '../actor/shard.ts';
import { refused } from '../base/errors.ts';
import type { Clock } from '../base/clock.ts';
import { readWithoutBlocking } from '../store/cold-reads.ts';
import { isKeyText } from '../store/keys.ts';
import type { NodeCounts } from '../observe/metric-table.ts';
import { readBodyRanges } from '../threads/body-batches.ts';
import type { CoreTarget } from '../threads/core-target.ts';
import { readShardVersions } from '../threads/shared-versions.ts';
import { readLocalRanges, readStoredOrTiered } from './body-reads.ts';
import type { Core } from './core.ts';
import type { RuntimeMetrics } from './metrics.ts';
import { storedBodyMethods } from './stored-bodies.ts';

/** Publishes a value now and at every change; returns what ends that. */
export type Topic = (publish: (value: unknown) => void) => () => void;
export type Inspection = (argument: unknown) => unknown;

export interface CoreTargetOptions {
  readonly core: Core;
  readonly clock: Clock;
  readonly topics: ReadonlyMap<string, Topic>;
  readonly inspections: ReadonlyMap<string, Inspection>;
  readonly counts: NodeCounts<RuntimeMetrics>;
  readonly unknownMetric: (name: string) => void;
  /** The value of `store.compression`. Default: true. */
  readonly compresses?: boolean;
}

/** Below this size, a single node saves less in its journal than the worker's check of the compressed body costs. */
const singleNodeCompressedBytesMin = 32 * 1024;

export function coreTarget(options: CoreTargetOptions): CoreTarget {
  const { core, topics, counts } = options;
  const counted =
    (settle: Settle): Settle =>
    (outcome) => {
      if (!outcome.ok) counts.counter('ringpost_commands_refused_total', outcome.error.code).add();
      settle(outcome);
    };
  const inspections = new Map([
    ...historyInspections(core, options.clock),
    ...actorInspections(core, options.clock),
    ...controlInspections(core),
    ...storedBodyMethods(core.store, core.framed),
    readBodyRanges.handledBy((batch) => readLocalRanges(core.store, batch, options.clock)),
    readShardVersions.handledBy(() => core.log.versions?.memory),
    ...options.inspections,
  ]);
  return {
    shardCount: core.directory.header.shardCount,
    compressedBytesMin() {
      if (options.compresses === false || core.cluster.mayCompressBodies?.() === false) return null;
      return core.cluster.isSingleNode?.() === false ? 0 : singleNodeCompressedBytesMin;
    },
    ask: (request, settle) => core.engine.ask(request, counted(settle)),
    query: (request, settle) => core.engine.query(request, counted(settle)),
    readBody: (hash, range, client = '') => readStoredOrTiered(core, { hash, range, client }, options.clock),
    subscribe(topic, listener) {
      const found = topics.get(topic);
      if (found === undefined) throw refused('unknownTopic', `Cannot subscribe to the unknown topic "${topic}".`);
      return found(listener);
    },
    async inspect(topic, argument) {
      const found = inspections.get(topic);
      if (found === undefined) throw refused('unknownTopic', `Cannot inspect the unknown topic "${topic}".`);
      return await found(argument);
    },
    count(metric, labels, by) {
      if (!counts.count(metric, labels, by)) options.unknownMetric(metric);
    },
  };
}

const inspectedMax = 10_000;
/** An older node that asks does not say how long it waits. */
const searchMsMax = 5_000;
/** Ids have 26, actors' keys up to 320; the key of a row has to fit into what LMDB takes. */
const keyCharactersMax = 320;

function historyInspections({ store, engine, directory }: Core, clock: Clock): [string, Inspection][] {
  const { shardCount } = directory.header;
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  return [
    [
      'actors',
      (argument) => {
        const after = fieldOf(argument, 'after') === null ? null : keyTextIn(argument, 'after');
        const limit = Math.max(1, Math.min(inspectedMax, numberIn(argument, 'limit')));
        const page = { kind: keyTextIn(argument, 'kind'), after, limit, ...shardsIn(argument) };
        const until = fieldOf(argument, 'until') === undefined ? undefined : keyTextIn(argument, 'until');
        const isListed = 'withUnlisted' in Object(argument) ? undefined : engine.kinds.get(page.kind)?.isListed;
        const withTimers = 'withTimers' in Object(argument);
        return actorKeys(store, shardCount, { ...page, until, isListed, withTimers }, pause);
      },
    ],
    [
      'findActors',
      (argument) => {
        const limit = Math.max(1, Math.min(inspectedMax, numberIn(argument, 'limit')));
        const place = { kind: keyTextIn(argument, 'kind'), row: keyTextIn(argument, 'row'), ...shardsIn(argument) };
        const kind = engine.kinds.get(place.kind);
        // An earlier version ignores the terms, and searches for the texts.
        if (kind?.indexedRows !== undefined && fieldOf(argument, 'terms') !== undefined) {
          const terms = textListsIn({ terms: [fieldOf(argument, 'terms')] }, 'terms').flat();
          return searchTerms(store, shardCount, { ...place, kind, terms, limit }, pause);
        }

        const wanted = {
          texts: textListsIn(argument, 'texts'),
          ignoresCase: fieldOf(argument, 'ignoresCase') === true,
        };
        return searchActors(store, shardCount, { ...place, ...wanted, limit }, pause);
      },
    ],
    [
      'events',
      (argument) => {
        const [subject, place] = [keyTextIn(argument, 'subject'), shardsIn(argument)];
        if (fieldOf(argument, 'bulk') === undefined) {
          return readWithoutBlocking('admin', () => eventsOf(store, shardCount, subject, place.shards));
        }
        const [fields = [], texts = []] = textListsIn(argument, 'bulk');
        return manyEventsOf(store, shardCount, { subject, bulk: { fields, texts }, ...place }, pause);
      },
    ],
    [
      'findEvents',
      (argument) => {
        const [value, limit] = [textIn(argument, 'messageId'), numberIn(argument, 'limit')];
        const around = fieldOf(argument, 'aroundMs') !== undefined && { aroundMs: numberIn(argument, 'aroundMs') };
        const search = { field: 'messageId', value, limit, nowMs: clock.nowMs(), ...around, ...shardsIn(argument) };
        const withinMs = fieldOf(argument, 'withinMs') === undefined ? searchMsMax : numberIn(argument, 'withinMs');
        const untilMs = clock.monotonicMs() + withinMs;
        return findSubjects(store, shardCount, search, async () => {
          await pause();
          return clock.monotonicMs() < untilMs;
        });
      },
    ],
    [
      'deadLetters',
      (argument) => {
        const limit = Math.max(1, Math.min(inspectedMax, numberIn(argument, 'limit')));
        return describeDeadLetters(store, limit, shardsIn(argument).shards, 'dropped' in Object(argument));
      },
    ],
    [
      'undeliveredNotices',
      (argument) => {
        const shards = [...(shardsIn(argument).shards ?? Array(shardCount).keys())];
        return undeliveredNotices(store, shards, clock, numberIn(argument, 'withinMs'));
      },
    ],
    ['retryDeadLetter', (argument) => engine.retryDeadLetter(numberIn(argument, 'shard'), numberIn(argument, 'index'))],
    [
      'dropDeadLetter',
      (argument) =>
        engine.dropDeadLetter(
          numberIn(argument, 'shard'),
          numberIn(argument, 'index'),
          'keepMs' in Object(argument) ? numberIn(argument, 'keepMs') : 0,
        ),
    ],
  ];
}

function actorInspections(core: Core, clock: Clock): [string, Inspection][] {
  return [
    ['actorKinds', () => [...core.engine.kinds.keys()].sort()],
    [
      'actorSize',
      async (argument) => {
        const kind = keyTextIn(argument, 'kind');
        const key = keyTextIn(argument, 'key');
        const shard = shardOf(kind, key, core.directory.header.shardCount);
        return await (await import('../actor/actor-size.ts')).actorSize(core, clock, [shard, kind, key]);
      },
    ],
  ];
}

function controlInspections({ engine }: Core): [string, Inspection][] {
  const requestIn = (argument: unknown): ControlRequest => ({
    shard: numberIn(argument, 'shard'),
    kind: keyTextIn(argument, 'kind'),
    key: keyTextIn(argument, 'key'),
    by: textIn(argument, 'by'),
  });

  return [
    ['pauseActor', async (argument) => await (await engine.control()).pause(requestIn(argument))],
    ['resumeActor', async (argument) => await (await engine.control()).resume(requestIn(argument))],
    [
      'cancelWork',
      async (argument) => {
        const sort = sortsOfWork.find((each) => each === fieldOf(argument, 'sort'));
        if (sort === undefined) throw badArgument('sort');

        const name = fieldOf(argument, 'name') === null ? null : textIn(argument, 'name');
        const after = fieldOf(argument, 'after') === null ? null : textIn(argument, 'after');
        if (after !== null && !isKeyText(after)) throw badArgument('after');

        const dryRun = fieldOf(argument, 'dryRun') !== false;
        return await (await engine.control()).cancel({ ...requestIn(argument), sort, name, after, dryRun });
      },
    ],
    ['pausedActors', () => engine.pausedActors],
    ['busyActors', async (argument) => await (await engine.control()).busiest(numberIn(argument, 'withinMs'))],
  ];
}

function fieldOf(argument: unknown, name: string): unknown {
  return typeof argument === 'object' && argument !== null ? (argument as Record<string, unknown>)[name] : undefined;
}

function textIn(argument: unknown, name: string): string {
  const value = fieldOf(argument, name);
  if (typeof value !== 'string' || value === '' || value.includes('\0')) throw badArgument(name);
  return value;
}

/** Subjects, kinds and keys are parts of keys: what could not be one is refused, before it breaks their invariant. */
function keyTextIn(argument: unknown, name: string): string {
  const value = textIn(argument, name);
  if (value.length > keyCharactersMax || !isKeyText(value)) throw badArgument(name);
  return value;
}

function textListsIn(argument: unknown, name: string): string[][] {
  const value = fieldOf(argument, name);
  const isTextList = (list: unknown): boolean => Array.isArray(list) && list.every((text) => typeof text === 'string');
  if (!Array.isArray(value) || !value.every(isTextList)) throw badArgument(name);
  return value as string[][];
}

function numberIn(argument: unknown, name: string): number {
  const value = fieldOf(argument, name);
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0 || Object.is(value, -0))
    throw badArgument(name);
  return value;
}

/** `shards`: a list of those to look at, where other nodes tell of the others. Left out: all. */
function shardsIn(argument: unknown): { readonly shards?: ReadonlySet<number> } {
  const shards = fieldOf(argument, 'shards');
  if (shards === undefined || shards === null) return {};
  if (!Array.isArray(shards) || !shards.every((shard) => Number.isSafeInteger(shard) && shard >= 0)) {
    throw badArgument('shards');
  }
  return { shards: new Set(shards as number[]) };
}

const badArgument = (name: string) => refused('badArgument', `The argument "${name}" is missing or malformed.`);
