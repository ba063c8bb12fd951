/**
 * Two files in a data directory that concern copies of it.
 *
 *     whereabouts.json    where the node ran last, and where it ran in the week before
 *     copy-of.json        the original was found running, so this directory must not start
 *
 * Leaves to others: asking at the former places (`../node/twin-watch.ts`).
 */
import { join } from 'node:path';
import { dayMs } from '../../runtime/base/durations.ts';
import type { Mark } from '../mesh/boot-record.ts';
import { readIfThere, replaceFile } from './identity-files.ts';

const whereaboutsName = 'whereabouts.json';
export const copyMarkerName = 'copy-of.json';
const fileMode = 0o644;
const formerMax = 4;
/** An address is given to another machine sooner or later. */
export const formerMsMax = 7 * dayMs;

export interface Site {
  /** The advertised mesh address, or ''. */
  readonly address: string;
  /** A listener of the application that other machines reach, or ''. It stands in for a mesh on loopback. */
  readonly listener: string;
  /** The machine's address and the directory's path. A clone often has its original's configuration, but rarely both of these. */
  readonly machine: string;
}

export interface FormerSite extends Site {
  /** When the node first started somewhere else. */
  readonly leftMs: number;
}

export interface Whereabouts {
  readonly site: Site;
  /** The first start at `site`, if that was a move. */
  readonly moved: { readonly atMs: number; readonly incarnation: number } | null;
  /** Newest first. */
  readonly former: readonly FormerSite[];
}

export const isSamePlace = (a: Site, b: Site): boolean => a.address === b.address && a.machine === b.machine;

/** Returns the whereabouts after a start at `site`. A move that lies in the future has no known age, and is forgotten. */
export function afterStart(before: Whereabouts, site: Site, nowMs: number, incarnation: number): Whereabouts {
  const isRecent = (atMs: number): boolean => atMs <= nowMs && nowMs - atMs < formerMsMax;
  const former = before.former.filter(({ leftMs }) => isRecent(leftMs));
  if (isSamePlace(before.site, site)) {
    return { site, moved: before.moved !== null && isRecent(before.moved.atMs) ? before.moved : null, former };
  }
  const left = { ...before.site, leftMs: nowMs };
  return { site, moved: { atMs: nowMs, incarnation }, former: [left, ...former].slice(0, formerMax) };
}

/** Returns null if the file is missing, unreadable or damaged. A start does not depend on it. */
export async function readWhereabouts(directory: string): Promise<Whereabouts | null> {
  const { site, moved, former } = await readFields(directory, whereaboutsName).catch(() => fieldsOf(null));
  const isFormer = (each: unknown): each is FormerSite => isSite(each) && typeof fieldsOf(each)['leftMs'] === 'number';
  if (!isSite(site) || !Array.isArray(former) || !former.every(isFormer)) return null;

  const { atMs, incarnation } = fieldsOf(moved);
  const isMove = typeof atMs === 'number' && typeof incarnation === 'number';
  return { site, moved: isMove ? { atMs, incarnation } : null, former };
}

export const writeWhereabouts = (directory: string, whereabouts: Whereabouts): Promise<void> =>
  replaceFile(directory, whereaboutsName, `${JSON.stringify(whereabouts)}\n`, fileMode);

/** @param evidence where the original was found @param mark a boot record that only the copy has */
export const writeCopyMarker = (directory: string, evidence: string, { nonce }: Mark): Promise<void> =>
  replaceFile(directory, copyMarkerName, `${JSON.stringify({ evidence, nonce })}\n`, fileMode);

/** Returns the evidence, or null if the directory is no known copy. A marker is void once the store has been copied again. */
export async function readCopyMarker(directory: string, marks: readonly Mark[]): Promise<string | null> {
  const { evidence, nonce } = await readFields(directory, copyMarkerName);
  return typeof evidence === 'string' && marks.some((mark) => mark.nonce === nonce) ? evidence : null;
}

type Fields = Readonly<Record<string, unknown>>;

const fieldsOf = (value: unknown): Fields => (value ?? {}) as Fields;

async function readFields(directory: string, name: string): Promise<Fields> {
  const text = (await readIfThere(join(directory, name))) ?? '{}';
  try {
    return fieldsOf(JSON.parse(text));
  } catch {
    return {};
  }
}

function isSite(value: unknown): value is Site {
  const { address, listener, machine } = fieldsOf(value);
  return [address, listener, machine].every((each) => typeof each === 'string');
}
