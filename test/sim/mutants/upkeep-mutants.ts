/**
 * Bugs in what the office drill's year checks besides the delivery of mail. A run takes minutes, so each mutant has several
 * independent bugs, and each bug has a finding of its own. `test/peers/s3/office-mutants.network.test.ts` runs them.
 */
import type { Edit } from './mutants.ts';

export interface UpkeepMutant {
  readonly name: string;
  readonly months: number;
  readonly activities: string;
  readonly edits: readonly (Edit & { readonly seenAs: RegExp })[];
}

export const upkeepMutants: readonly UpkeepMutant[] = [
  {
    name: 'year: old keys stay in use',
    months: 2,
    activities: 'keys,certificates',
    edits: [
      {
        seenAs: /^wrong: Message \d+ is not signed with the DKIM key/m,
        file: 'actors/directory/local-domain/keys.ts',
        find: 'if (key.state === state) return',
        put: "if (state === 'active') return",
      },
      {
        seenAs: /^wrong: The store of n\d still has an old key/m,
        file: 'runtime/store/conversion/key-rotation.ts',
        find: 'ring.wrapWith([configured]);',
        put: '',
      },
      {
        seenAs: /^wrong: The renewed certificate is not served/m,
        file: 'runtime/lifecycle/certificate.ts',
        find: 'this.#o.changed(pem);',
        put: '',
      },
      {
        seenAs: /^wrong: The replaced authority is still in the files/m,
        file: 'cluster/identity/authority-keeper.ts',
        find: 'await writeAuthorities(dataDirectory, caCertificate);',
        put: '',
      },
    ],
  },
  {
    name: 'year: the wrong things expire',
    months: 3,
    activities: 'retention,backups',
    edits: [
      {
        seenAs: /^lost: Message \d+ of \S+ is in no folder, but belongs in INBOX/m,
        file: 'actors/user-data/mailbox/age-limit.ts',
        find: 'sinceMs + ageMs <= nowMs;',
        put: 'sinceMs + ageMs / 2 <= nowMs;',
      },
      {
        seenAs: /^doubled: Message \d+ of \S+ is in Trash, but belongs in no folder/m,
        file: 'actors/user-data/mailbox/age-limit.ts',
        find: 'if (ageMs === undefined) return;',
        put: 'if (ageMs === undefined || /trash/i.test(use)) return;',
      },
      {
        seenAs: /^wrong: Deleted mail is still kept/m,
        file: 'actors/user-data/mailbox/retention.ts',
        find: 'const dueMs = id[0] + Math.max(',
        put: 'const dueMs = id[0] + 100 * Math.max(',
      },
      {
        seenAs: /^lost: The backup \S+ was pruned too early/m,
        file: 'runtime/backup/repository/keep-policy.ts',
        find: 'if (later.size < count) kept.add(id);',
        put: 'if (later.size < count - 1) kept.add(id);',
      },
      {
        seenAs: /^wrong: The backup \S+ was not pruned/m,
        file: 'runtime/backup/repository/keep-policy.ts',
        find: 'return kept;',
        put: 'return kept.add(oldestFirst[0].id);',
      },
    ],
  },
  {
    name: 'year: people are mixed up',
    months: 3,
    activities: 'staff',
    edits: [
      {
        seenAs: /^leaked: The leaver (?!scim)\w+ logs in/m,
        file: 'actors/directory/ldap/mapping.ts',
        find: "time.startsWith('00000101')",
        put: "time === ''",
      },
      {
        seenAs: /^wrong: The returner scim\d lacks/m,
        file: 'actors/edge/http/scim/mapping.ts',
        find: 'const isEnabled = (attributes.active as boolean | undefined) ?? before?.mapped.isEnabled ?? true;',
        put: 'const isEnabled = attributes.active !== false && before?.mapped.isEnabled !== false;',
      },
      {
        seenAs: /^leaked: The mailbox scim\d is open to scim\d, the next owner/m,
        file: 'actors/edge/http/scim/returns.ts',
        find: "if (verdict === 'same' ||",
        put: 'if (isSameAddress ||',
      },
    ],
  },
  {
    name: 'year: a room, a share, a snooze and an undo go wrong',
    months: 2,
    activities: 'items,meetings,snoozing,slips',
    edits: [
      {
        seenAs: /^doubled: The room at \w+ is booked by/m,
        file: 'actors/delivery/scheduling/rooms.ts',
        find: '!taken.has(key) && !forbidden.has(key);',
        put: '!forbidden.has(key);',
      },
      {
        seenAs: /^leaked: \S+-card in the ended share/m,
        file: 'actors/user-data/collections/manage.ts',
        find: "if (right !== 'none') grants.push({ grantee, right, ...assistanceOf(command) });",
        put: "grants.push({ grantee, right: 'read' });",
      },
      {
        seenAs: /^lost: \S+-event in the synced copy/m,
        file: 'actors/user-data/collections/queries.ts',
        find: "if (key[0] === 'l') items.push(",
        put: "if (key[0] === 'l' && since.seq === 0) items.push(",
      },
      {
        seenAs: /^doubled: snoozed-\S+ in the mail of/m,
        file: 'actors/user-data/mailbox/later.ts',
        find: 'if (isMove) moveMessage(',
        put: 'if (!isMove) moveMessage(',
      },
      {
        seenAs: /^lost: \S+ in the account \w+ after the undo of deleting contacts/m,
        file: 'actors/people/calendars/recovery.ts',
        find: 'collection.type !== type ||',
        put: "collection.type !== 'calendar' ||",
      },
    ],
  },
  {
    name: 'year: a room stays booked, and mail returns early or not at all',
    months: 1,
    activities: 'meetings,snoozing,slips',
    edits: [
      {
        seenAs: /^leaked: project-\S+ in the calendar of the room/m,
        file: 'actors/delivery/scheduling/hand-over.ts',
        find: 'if (rooms.every((each) => each === null)) continue;',
        put: 'continue;',
      },
      {
        seenAs: /^wrong: snoozed-1-weeks in the mail of \w+ is "INBOX/m,
        file: 'actors/user-data/mailbox/later-index.ts',
        find: 'const delayMsMax = 400 * dayMs;',
        put: 'const delayMsMax = 400;',
      },
      {
        seenAs: /^lost: \S+ in the account \w+ after the undo of deleting a folder/m,
        file: 'actors/user-data/mailbox/bring-back.ts',
        find: 'if (kept === undefined || kept.recall !== undefined) return { isAdded: false };',
        put: "if (kept?.folderName !== 'INBOX') return { isAdded: false };",
      },
    ],
  },
  {
    name: 'year: rows, files and memory leak',
    months: 12,
    activities: 'retention,growth',
    edits: [
      {
        seenAs: /^wrong: The size of mailbox g does not level off/m,
        file: 'actors/user-data/mailbox/feed.ts',
        find: 'const keptMs = 30 * 24 * 3_600_000;',
        put: 'const keptMs = 3_000 * 24 * 3_600_000;',
      },
      {
        seenAs: /^wrong: The size of store.lmdb does not level off/m,
        file: 'actors/user-data/mailbox/fingerprints.ts',
        find: 'if (fingerprint !== null) remember(',
        put: `box.turn.put(['leak', box.head.modSeq], crypto.getRandomValues(new Uint8Array(30_000)));
  if (fingerprint !== null) remember(`,
      },
      {
        seenAs: /^wrong: The size of memory does not level off/m,
        file: 'runtime/actor/janitor.ts',
        find: 'const shard = shardId(this.#next);',
        put: `const shard = shardId(this.#next);
      (globalThis.leak ??= {})[Math.floor(Date.now() / 31 / dayMs)] ??= Buffer.alloc(40 * 2 ** 20, 1);`,
      },
    ],
  },
  // It needs its own run, because a node that leaks memory pauses indexing.
  {
    name: 'year: the search index keeps deleted mail',
    months: 12,
    activities: 'retention,growth',
    edits: [
      {
        seenAs: /^wrong: The size of mailbox x does not level off/m,
        file: 'actors/user-data/search/indexer/segment-upkeep.ts',
        find: 'if (dead.size > 0) await rows.prune([], [...dead]);',
        put: 'dead.clear();',
      },
    ],
  },
];
