/**
 * Row keys are not encrypted, so docs/operate/encryption.md lists what they reveal. These tests fail when that list needs a review.
 * test/process/encrypted-files.test.ts searches the files of a real node for canaries.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from '../../../drill/harness/child.ts';
import { cutActors } from '../../../runtime/actor/cut/protocol.ts';
import { kinds } from '../../../app/kinds.ts';
import { tieringKind } from '../../../runtime/store/body-locations.ts';
import { keyspace } from '../../../runtime/store/keys.ts';

const review =
  'Check that no key holds message text or a secret, and update "What row keys reveal" in docs/operate/encryption.md.';
const read = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8');

void test('row keys: the documentation covers every kind of actor and every keyspace', () => {
  const section = /## What row keys reveal\n([^]*?)\n## /.exec(read('docs/operate/encryption.md'))![1]!;
  const listed = Array.from(section.matchAll(/^\| (`[^|]*)/gm), ([, cell]) => cell!.match(/[a-z-]+/g)!).flat();
  assert.deepEqual(new Set(listed), new Set([...kinds.keys(), cutActors.kind, tieringKind]), review);
  assert.equal(Object.values(keyspace).sort().join(''), 'abdeghilmnoprstux', review);
});

/** By folder: the text parameters of the functions that build an actor's keys. */
const reviewed: Readonly<Record<string, string>> = {
  account: 'id key',
  'audit-log': 'id',
  certificates: 'directory name node',
  correspondents: 'digest',
  'delivery-domain': 'borrower dialogue entryId fingerprint reportId sender',
  'event-log': 'mailId sender',
  'local-domain': 'address local selector',
  mailbox: 'accountId address fingerprint foldedName idKey key link mailboxId name nameDigest',
  operators: 'id name operatorId',
  'report-archive': 'id',
  pools: 'address node pool',
  'scheduled-mail': 'mailId spoolKey',
  senders: 'sender',
  'ses-resources': 'name prefix',
  settings: 'domain key',
  'shared-directory': 'accountId',
  'sign-in': 'linkHash secretHash',
  'spam-lessons': 'mailboxId',
  'spam-model': 'digest teacher',
  suppression: 'accountId address',
  webhooks: 'id',
  membership: 'authority node secretHash',
};

void test('row keys: every text that an actor puts into a key has been reviewed', () => {
  const builder = /(?:\w+Key|by[A-Z]\w+) = \(([^)]*)\)[^=]*=>\s*\[|^ {2}\w+: \(([^)]*)\)[^=\n]*=> \['/gm;
  const found: Record<string, string> = {};
  const paths = globSync(['actors/*/**/*.ts', 'cluster/membership/metadata/*.ts'], { cwd: repositoryRoot });
  const ofActors = paths.filter((path) => !/^actors\/(admin|edge|mail)\//.test(path));
  for (const [folder, files] of Map.groupBy(ofActors, (path) => path.split('/')[1]!)) {
    const parameters = files.flatMap((path) =>
      Array.from(read(path).matchAll(builder), (match) => match[1] ?? match[2]!),
    );
    const names = new Set(parameters.join(',').match(/\w+(?=: string)/g));
    if (names.size > 0) found[folder] = [...names].sort().join(' ');
  }
  assert.deepEqual(found, reviewed, review);
});
