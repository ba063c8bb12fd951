/** Records what a backup could not supply, and finds the shards and actors that this affects. */
import { below, keyParts, keyspace, type RowKey } from '../../store/keys.ts';
import type { ObjectDamage, RowGap } from '../repository/protocol.ts';
import type { Section } from '../source.ts';
import type { Loss, LossWords } from './protocol.ts';

export class Damage {
  readonly words: LossWords;
  readonly #lost: (loss: Loss) => void;
  /** The cluster itself could not supply some rows, and their keys are not recorded. Every actor is then checked. */
  readonly #isAnywhere: boolean;
  readonly #rowGaps = new Map<number, RowGap[]>();
  readonly #referenceGaps = new Set<number>();
  readonly #objects = new Map<string, ObjectDamage>();

  constructor(lost: (loss: Loss) => void, omitted: readonly string[], words: LossWords) {
    this.words = words;
    this.#lost = lost;
    this.#isAnywhere = omitted.length > 0;
    for (const text of omitted) lost({ kind: 'rows', text: `Not in the backup: ${text}` });
  }

  /** The damaged objects, each with its first problem. */
  get objects(): readonly ObjectDamage[] {
    return [...this.#objects.values()];
  }

  addObject({ object, problem }: ObjectDamage): void {
    if (!this.#objects.has(object)) this.#objects.set(object, { object, problem });
  }

  addGap(shard: number, section: Section, gap: RowGap): void {
    this.addObject(gap);
    // References can be derived from the rows again, so their loss alone costs nothing.
    if (section === 'references') return void this.#referenceGaps.add(shard);
    this.#rowGaps.set(shard, [...(this.#rowGaps.get(shard) ?? []), gap]);
    const text = `Shard ${shard} lost its rows from ${placeOf(gap.first, this.words)} to ${placeOf(gap.last, this.words)}.`;
    this.#lost({ kind: 'rows', text });
  }

  get hasLostRows(): boolean {
    return this.#isAnywhere || this.#rowGaps.size > 0;
  }

  lostRowsOf(shard: number): boolean {
    return this.#isAnywhere || this.#rowGaps.has(shard);
  }

  lostReferencesOf(shard: number): boolean {
    return this.#isAnywhere || this.#referenceGaps.has(shard);
  }

  /** True if rows below `prefix` may be lost. */
  lostRowsBelow(shard: number, prefix: RowKey): boolean {
    return this.#isAnywhere || this.hasGapBelow(shard, prefix);
  }

  hasGapBelow(shard: number, prefix: RowKey): boolean {
    const { start, end } = below(prefix);
    const gaps = this.#rowGaps.get(shard) ?? [];
    return gaps.some(({ first, last }) => first < end && last >= start);
  }
}

const keyspaceNames: Readonly<Record<string, string>> = {
  [keyspace.inbox]: 'the notice counters',
  [keyspace.outboxHead]: 'the notice counters',
  [keyspace.outbox]: 'the pending notices',
  [keyspace.timer]: 'the timers',
  [keyspace.timerName]: 'the timers',
  [keyspace.deadLetter]: 'the dead letters',
};

function placeOf(key: RowKey, words: LossWords): string {
  const space = key.charAt(0);
  if (space === keyspace.event) return words.events;
  if (space !== keyspace.state) return keyspaceNames[space] ?? 'an unknown key';
  const [, , kind = 'an actor', actorKey = ''] = keyParts(key);
  return `${kind} ${actorKey}`.trim();
}
