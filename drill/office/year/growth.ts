/**
 * Measures the first node each month: its rows by kind, its files, its memory, and the object store. With a steady amount of kept mail,
 * each figure must level off, or stay within a stated bound.
 */
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { open } from 'lmdb';
import { type KeyPart, keyParts, keyspace, type RowKey } from '../../../runtime/store/keys.ts';
import { tierBucket } from '../../harness/object-storage.ts';
import { rssAnonBytesOf } from '../../harness/processes.ts';
import type { Activity, Year } from './activity.ts';

type Unit = keyof typeof noise;

interface Series {
  readonly name: string;
  readonly unit: Unit;
  /** One for each month. */
  readonly values: number[];
}

/** A smaller rise is not judged. */
const noise = { rows: 8, KiB: 32, MiB: 2 } as const;
/** These vary eight times as much: with the rules and holds of the month, or with the work that is in flight. */
const unsteadyKinds = /^(?:held-mail .*|mailbox e?p|tiering queue|\(log\))$/;
/** The figures that do not have the default margin of `keepsGrowing`. */
const margins: ReadonlyMap<string, number> = new Map([
  // Most memory is fixed, so a leak is a smaller share of it.
  ['memory', 0.1],
  // The search index varies by a quarter with the indexing, merges and purges that are still due.
  ['mailbox x', 0.35],
]);
/** The amount of mail is steady only in the second quarter, and two more must follow. */
const judgedMonthsMin = 12;

/** Kinds that take longer than a year to fill, with the most rows that one actor may have. */
const rowBounds: ReadonlyMap<string, number> = new Map([
  // 500 messages, each in five indexes at most.
  ['collections inbox', 2_500],
  // The removals of three standard collections, for sync.
  ['collections r', 3 * 5_100],
  // The addresses in an account's meetings.
  ['collections (term)', 401],
  ['collections participants', 1],
  ['collections memo', 10_000],
  ['collections memoAge', 10_000],
  // The addresses that a mailbox has written to in two years, also after its removal.
  ['correspondents a', 5_000],
  ['correspondents o', 5_000],
  ['correspondents n', 1],
  ['correspondents (timerName)', 1],
  ['directory-review warning', 2_000],
  // The counters of a fixed number of actors.
  ['provisioned n', 1],
  // Permanent, for each account that has been suspended.
  ['send-limit b', 1],
  // One for each folder that a client has selected. A person of the drill has fewer folders than this.
  ['mailbox recent', 12],
  // JMAP submissions and identities.
  ['mailbox r', 2_200],
  ['mailbox rc', 2_200],
  ['settings h', 1_000],
]);
/** The log store goes by the dates of its files, which the year's clock does not move. This is `log.storeBytesMax`. */
const logMiBMax = 512;
const inboxId = 2;

const spaceNames = new Map<KeyPart, string>(Object.entries(keyspace).map(([name, letter]) => [letter, name]));
const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/**
 * True if the entire last quarter is well above the peak of the first half, and also above the third quarter. So a single peak, or a
 * step that the third quarter has already seen, is no growth. A steady rise from zero is 67% and 37% above them.
 */
export function keepsGrowing(values: readonly number[], noiseMax: number, margin = 0.2): boolean {
  const quarter = Math.floor(values.length / 4);
  const peak = Math.max(...values.slice(0, -2 * quarter));
  const third = values.slice(-2 * quarter, -quarter);
  const last = values.slice(-quarter);
  return Math.min(...last) > peak + Math.max(margin * peak, noiseMax) && sum(last) > (1 + margin / 2) * sum(third);
}

/** An actor's rows are told apart by the first part of their keys, if that is a word. */
function kindOf([space, , actor, , prefix, id]: readonly KeyPart[]): string {
  const isIndex = space === keyspace.timerName || space === keyspace.term;
  if (isIndex && typeof actor === 'string') return `${actor} (${spaceNames.get(space)})`;
  if (space !== keyspace.state) return `(${spaceNames.get(space!) ?? space})`;
  if (actor === 'collections' && id === inboxId && /^[ilstu]$/.test(String(prefix))) return 'collections inbox';
  return /^[a-z][A-Za-z-]{0,19}$/.test(String(prefix)) ? `${actor} ${prefix}` : String(actor);
}

/** Reads beside the running node, which LMDB allows. Keys are not encrypted. The last seconds may still be in the journal. */
async function rowsIn(path: string): Promise<{ kind: string; actorKey: KeyPart | undefined; bytes: number }[]> {
  const options = { path, noSubdir: true, readOnly: true, encoding: 'binary', keyEncoding: 'binary' } as const;
  const store = open<Buffer, Buffer>(options);
  try {
    return Array.from(store.getRange(), ({ key, value }) => {
      const parts = keyParts(key.toString('latin1') as RowKey);
      return {
        kind: kindOf(parts),
        actorKey: parts[parts[0] === keyspace.term ? 4 : 3],
        bytes: key.length + value.length,
      };
    });
  } finally {
    await store.close();
  }
}

export class Growth implements Activity {
  readonly #year: Year;
  readonly #series = new Map<string, Series>();
  #measuredMonth = 0;

  constructor(year: Year) {
    this.#year = year;
  }

  /** The default is a year. */
  async setUp(): Promise<void> {
    await this.#year.place.admin('settings-set', { key: 'audit.keep', value: '60d' });
  }

  async check(): Promise<void> {
    const { stage, month } = this.#year;
    if (month === this.#measuredMonth) return;
    this.#measuredMonth = month;

    const { id, dir, life } = stage.members[0]!;
    // A busy heap takes longer than the run to reach its full size, and its garbage would look like a leak.
    await this.#year.rest(life.pid);
    const memory = this.#add('memory', 'MiB', rssAnonBytesOf(life.pid) / 2 ** 20);
    const rows = await this.#measureRows(dir);
    const disk = this.#measureFiles(dir);
    for await (const { sizeBytes } of tierBucket(stage.services.minio).list(''))
      this.#add('the object store', 'MiB', sizeBytes / 2 ** 20);

    stage.announce(`${id} has ${rows} rows, ${disk.toFixed(0)} MiB of files and ${memory.toFixed(0)} MiB of memory`);
    writeFileSync(join(stage.directory, 'growth.txt'), `${this.#table(() => true)}\n`);
  }

  async finish(): Promise<void> {
    const { stage, place, months } = this.#year;
    stage.announce(`by month:\n${this.#table(({ unit }) => unit !== 'KiB')}`);
    if (months < judgedMonthsMin) return;

    for (const { name, unit, values } of this.#series.values()) {
      const noiseMax = noise[unit] * (unsteadyKinds.test(name) ? 8 : 1);
      if (rowBounds.has(name) || name === 'logs' || !keepsGrowing(values, noiseMax, margins.get(name))) continue;
      place.report('wrong', `The size of ${name}`, `does not level off: ${values.map(Math.round).join(' ')} ${unit}`);
    }
  }

  /** Returns the total of this month. */
  #add(name: string, unit: Unit, amount: number): number {
    const { month, months } = this.#year;
    const key = `${unit} ${name}`;
    if (!this.#series.has(key)) this.#series.set(key, { name, unit, values: Array.from({ length: months }, () => 0) });
    return (this.#series.get(key)!.values[month - 1]! += amount);
  }

  /** The bytes of a kind show a single row that keeps growing. */
  async #measureRows(directory: string): Promise<number> {
    const all = await rowsIn(join(directory, 'store.lmdb'));
    for (const [kind, rows] of Map.groupBy(all, (row) => row.kind)) {
      this.#add(kind, 'rows', rows.length);
      this.#add(kind, 'KiB', sum(rows.map(({ bytes }) => bytes)) / 2 ** 10);

      const bound = rowBounds.get(kind) ?? Infinity;
      for (const { length } of Map.groupBy(rows, ({ actorKey }) => actorKey).values())
        if (length > bound) this.#year.place.report('wrong', kind, `has ${length} rows in one actor, over ${bound}`);
    }
    return all.length;
  }

  /** Returns the total in MiB. */
  #measureFiles(directory: string): number {
    let total = 0;
    for (const path of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
      const size = (statSync(join(directory, path), { throwIfNoEntry: false })?.size ?? 0) / 2 ** 20;
      const name = /^(?:logs|store\.lmdb$)/.exec(path)?.[0];
      const soFar = this.#add(name ?? 'the other files', 'MiB', size);
      if (name === 'logs' && soFar > logMiBMax) this.#year.place.report('wrong', 'The logs', `exceed ${logMiBMax} MiB`);
      total += size;
    }
    return total;
  }

  #table(isShown: (series: Series) => boolean): string {
    const lines = [...this.#series.values()].filter(isShown).map(({ name, unit, values }) => {
      const figures = values.slice(0, this.#measuredMonth).map((value) => value.toFixed(0).padStart(6));
      const bound = rowBounds.has(name) ? `  at most ${rowBounds.get(name)} rows per actor` : '';
      return `${unit.padEnd(5)}${name.padEnd(36)}${figures.join('')}${bound}`;
    });
    return lines.sort().join('\n');
  }
}
