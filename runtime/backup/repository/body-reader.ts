/** Reads bodies from packs with few requests, and checks each against its hash. */
import { hash as hashOf } from 'node:crypto';
import type { BodyCatalog, BodyCopy, Pack } from './body-catalog.ts';
import { readAhead } from '../../base/concurrency.ts';
import type { ObjectDamage } from './protocol.ts';
import { damagedAt, missing, type Target } from './target.ts';

export type ReadCopy =
  | { readonly copy: BodyCopy; readonly hash: string; readonly bytes: Uint8Array }
  | { readonly copy: BodyCopy; readonly hash: string; readonly bytes: null; readonly damage: ObjectDamage };

/** Copies in adjacent blocks of one pack, which one request fetches. */
interface Run {
  readonly pack: Pack;
  readonly copies: BodyCopy[];
  readonly firstBlock: number;
  /** Exclusive. */
  endBlock: number;
}

const runBytes = 2 * 1024 * 1024;

/** Yields each body once, from the first of its copies that is intact. Every body must have a copy. */
export async function* readAnyCopy(
  target: Target,
  catalog: BodyCatalog,
  bodies: Iterable<number>,
): AsyncGenerator<ReadCopy> {
  let wanted = Uint32Array.from(bodies, (body) => catalog.copiesOf(body)[0]!.number);
  for (let attempt = 1; wanted.length > 0; attempt++) {
    const alternatives: number[] = [];
    for await (const read of readCopies(target, catalog, wanted.sort())) {
      const alternative = read.bytes === null ? catalog.copiesOf(read.copy.body)[attempt] : undefined;
      if (alternative === undefined) yield read;
      else alternatives.push(alternative.number);
    }
    wanted = Uint32Array.from(alternatives);
  }
}

/** @param numbers of copies, in ascending order. Repetitions are skipped. */
export async function* readCopies(
  target: Target,
  catalog: BodyCatalog,
  numbers: Iterable<number>,
): AsyncGenerator<ReadCopy> {
  const runs = readAhead(
    groupIntoRuns(catalog, numbers),
    4 * runBytes,
    (run) => readRun(target, catalog, run),
    (run) => Math.max(contentBytesOf(run), runBytes / 2),
  );
  for await (const reads of runs) yield* reads;
}

const contentBytesOf = ({ pack, firstBlock, endBlock }: Run): number =>
  pack.contentOffsets[endBlock]! - pack.contentOffsets[firstBlock]!;

/** Returns the first block of a copy, and the one after its last. */
function blocksOf({ pack, offset, sizeBytes }: BodyCopy): [number, number] {
  const first = pack.contentOffsets.findLastIndex((start) => start <= offset);
  let end = first;
  while (pack.contentOffsets[end]! < offset + sizeBytes) end++;
  return [first, end];
}

function* groupIntoRuns(catalog: BodyCatalog, numbers: Iterable<number>): Generator<Run> {
  let run: Run | undefined;
  for (const number of numbers) {
    if (number === run?.copies.at(-1)?.number) continue;
    const copy = catalog.copy(number);
    const [firstBlock, endBlock] = blocksOf(copy);
    if (run?.pack === copy.pack && continuesRun(run, firstBlock)) {
      run.copies.push(copy);
      run.endBlock = endBlock;
    } else {
      if (run !== undefined) yield run;
      run = { pack: copy.pack, copies: [copy], firstBlock, endBlock };
    }
  }
  if (run !== undefined) yield run;
}

const continuesRun = (run: Run, block: number): boolean =>
  block < run.endBlock || (block === run.endBlock && contentBytesOf(run) < runBytes);

async function readRun({ store, codec }: Target, catalog: BodyCatalog, run: Run): Promise<ReadCopy[]> {
  const { name, blockOffsets, contentOffsets } = run.pack;
  const start = blockOffsets[run.firstBlock]!;
  const length = blockOffsets[run.endBlock]! - start;
  const stored = length === 0 ? new Uint8Array(0) : await store.get(name, { offset: start, length });
  const contents = await Promise.all(
    Array.from({ length: run.endBlock - run.firstBlock }, async (_, at) => {
      const block = run.firstBlock + at;
      const bytes = stored?.subarray(blockOffsets[block]! - start, blockOffsets[block + 1]! - start);
      const contentBytes = contentOffsets[block + 1]! - contentOffsets[block]!;
      return bytes === undefined ? null : codec.open(name, blockOffsets[block]!, bytes, contentBytes);
    }),
  );
  return run.copies.map((copy): ReadCopy => {
    const hash = catalog.bodies.hash(copy.body);
    const failed = (problem: string): ReadCopy => ({ copy, hash, bytes: null, damage: { object: name, problem } });
    if (stored === null) return failed(missing);
    const [first, end] = blocksOf(copy);
    const parts: Buffer[] = [];
    for (let block = first; block < end; block++) {
      const content = contents[block - run.firstBlock];
      if (!content) return failed(damagedAt(blockOffsets[block]!));
      const from = copy.offset - contentOffsets[block]!;
      parts.push(content.subarray(Math.max(from, 0), from + copy.sizeBytes));
    }
    const bytes = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    if (hashOf('sha256', bytes, 'base64url') !== hash) return failed('A message body does not match its hash.');
    return { copy, hash, bytes };
  });
}
