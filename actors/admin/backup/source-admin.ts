/**
 * The admin endpoints through which the backup command reads the cluster: one for each method of `BackupSource`.
 *
 * They return all mail, password hashes and private keys, so they need the permission `backup.run` and no other grants them.
 * `node-source.ts` is their client.
 */
import { z } from 'zod';
import type { BackupSource, ClusterFacts } from '../../../runtime/backup/source.ts';
import { type ErrorData, OperationError } from '../../../runtime/base/errors.ts';
import { pack } from '../../../runtime/codec/codec.ts';
import { type AdminContext, adminRow } from '../admin-context.ts';
import { encodeFrameHead } from '../mailbox/message-frames.ts';
import { storeApi } from '../../../runtime/node/store-api.ts';
import { refuseInRehearsal } from '../../../runtime/node/rehearsal.ts';

export const backupPermission = 'backup.run';

/** The head of a frame of `backup-bodies`. Frames come in the order of the hashes, and one with an error is the last. */
export interface BodyHead {
  readonly isMissing?: boolean;
  readonly error?: ErrorData;
}

const hashesMax = 4_096;
/** Small bodies are sent together, because a write to the socket costs more than a copy. */
const chunkBytes = 64 * 1024;

const cutId = z.string().regex(/^[\w.:-]{1,80}$/);
const shard = z.int().min(0);

async function sourceOf(context: AdminContext): Promise<BackupSource> {
  refuseInRehearsal('make backups');
  const { cutSource } = await import('../../../runtime/backup/cut-source.ts');
  return cutSource(context.core, context.clock);
}

export const backupFacts = adminRow({
  name: 'backup-facts',
  permission: backupPermission,
  summary: 'Describe the cluster for a backup',
  args: z.strictObject({}),
  async run(context): Promise<ClusterFacts> {
    const facts = await (await sourceOf(context)).facts();
    return { ...facts, isStoreEncrypted: (await storeApi.status.call(context.core)).encryption !== 'off' };
  },
});

export const backupBegin = adminRow({
  name: 'backup-begin',
  permission: backupPermission,
  summary: 'Make a consistent cut of all shards',
  args: z.strictObject({ cutId, replaces: cutId.optional() }),
  run: async (context, args) => (await sourceOf(context)).begin(args.cutId, args.replaces),
});

export const backupRenew = adminRow({
  name: 'backup-renew',
  permission: backupPermission,
  summary: 'Keep a cut from expiring',
  args: z.strictObject({ cutId }),
  run: async (context, args) => (await sourceOf(context)).renew(args.cutId),
});

export const backupRows = adminRow({
  name: 'backup-rows',
  permission: backupPermission,
  summary: 'Read a page of rows from a cut',
  transfer: 'download',
  args: z.strictObject({ cutId, shard, section: z.enum(['rows', 'references']), cursor: z.string().nullable() }),
  run: async (context, args) => {
    const page = await (await sourceOf(context)).readRows(args.cutId, args.shard, args.section, args.cursor);
    return single(pack(page));
  },
});

export const backupBodies = adminRow({
  name: 'backup-bodies',
  permission: backupPermission,
  summary: 'Read message bodies by hash',
  transfer: 'download',
  args: z.strictObject({ hashes: z.array(z.string().regex(/^[\w-]{1,80}$/)).max(hashesMax) }),
  run: async (context, { hashes }) => bodyFrames(await sourceOf(context), hashes),
});

export const backupRelease = adminRow({
  name: 'backup-release',
  permission: backupPermission,
  summary: 'End a cut for one shard',
  args: z.strictObject({ cutId, shard }),
  run: async (context, args) => (await sourceOf(context)).release(args.cutId, args.shard),
});

export const backupEnd = adminRow({
  name: 'backup-end',
  permission: backupPermission,
  summary: 'End a cut',
  args: z.strictObject({ cutId }),
  run: async (context, args) => (await sourceOf(context)).end(args.cutId),
});

export const sourceAdmin = [backupFacts, backupBegin, backupRenew, backupRows, backupBodies, backupRelease, backupEnd];

async function* single(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  yield bytes;
}

async function* bodyFrames(source: BackupSource, hashes: readonly string[]): AsyncIterable<Uint8Array> {
  const pending: Uint8Array[] = [];
  let pendingBytes = 0;
  try {
    for await (const { bytes } of source.readBodies(hashes)) {
      const sizeBytes = bytes?.byteLength ?? 0;
      const isLarge = sizeBytes >= chunkBytes;
      pending.push(encodeFrameHead((bytes === null ? { isMissing: true } : {}) satisfies BodyHead, sizeBytes));
      if (bytes !== null && !isLarge) pending.push(bytes);
      pendingBytes += sizeBytes;
      if (pendingBytes < chunkBytes) continue;
      pendingBytes = 0;
      yield Buffer.concat(pending.splice(0));
      if (bytes !== null && isLarge) yield bytes;
    }
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    // The status line has been sent, so the error travels as a frame.
    pending.push(encodeFrameHead({ error: error.data } satisfies BodyHead, 0));
  }
  if (pending.length > 0) yield Buffer.concat(pending);
}
