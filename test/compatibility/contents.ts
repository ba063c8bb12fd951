/** Reads what a cluster holds through its public interfaces, in a form that two versions can be compared by. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { ImapFlow } from 'imapflow';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { storedFlags, withImap } from './site.ts';

export interface FolderContents {
  readonly isSubscribed: boolean;
  readonly uidValidity: bigint;
  readonly uidNext: number;
  readonly highestModseq: bigint | undefined;
  readonly messages: readonly object[];
}

export function readMailbox(node: ClusterNode, user: string): Promise<Record<string, FolderContents>> {
  return withImap(node, user, async (imap) => {
    const folders: Record<string, FolderContents> = {};
    for (const { path, flags, subscribed } of await imap.list()) {
      if (flags.has('\\Noselect')) continue;
      const { uidValidity, uidNext, highestModseq, exists } = await imap.mailboxOpen(path, { readOnly: true });
      const messages = exists === 0 ? [] : await readMessages(imap);
      folders[path] = { isSubscribed: subscribed, uidValidity, uidNext, highestModseq, messages };
    }
    return folders;
  });
}

async function readMessages(imap: ImapFlow): Promise<object[]> {
  const wanted = { flags: true, source: true, size: true, internalDate: true, envelope: true, threadId: true };
  return (await imap.fetchAll('1:*', { ...wanted, bodyStructure: true })).map((message) => ({
    uid: message.uid,
    modseq: message.modseq,
    emailId: message.emailId,
    threadId: message.threadId,
    size: message.size,
    internalDate: message.internalDate,
    subject: message.envelope?.subject,
    type: message.bodyStructure?.type,
    flags: storedFlags(message.flags),
    sha256: createHash('sha256')
      .update(message.source ?? assert.fail(`message ${message.uid} has no body`))
      .digest('hex'),
  }));
}

/** Asserts that `actual` has every field of `expected` with the same value. A newer version may add fields. */
export function assertIncludes(actual: unknown, expected: unknown, path: string): void {
  if (typeof expected !== 'object' || expected === null) return assert.equal(actual, expected, `${path} differs`);
  assert.ok(typeof actual === 'object' && actual !== null, `${path} is missing`);
  if (Array.isArray(expected))
    assert.equal(Reflect.get(actual, 'length'), expected.length, `${path} differs in length`);
  for (const [key, value] of Object.entries(expected))
    assertIncludes(Reflect.get(actual, key), value, `${path}.${key}`);
}
