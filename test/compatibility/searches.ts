/** Searches through every interface of a node, old or new, and checks of the search index during an upgrade. */
import assert from 'node:assert/strict';
import { ImapClient } from '../../drill/harness/imap-client.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { testPassword } from '../../drill/harness/process-mailboxes.ts';
import { until } from '../../drill/harness/wait.ts';
import { currentProgram, releasedProgram, releases } from './releases.ts';
import { withImap } from './site.ts';
import { runInProcess } from './surface/command-line.ts';

const uidsIn = (json: string): number[] =>
  ((JSON.parse(json) as { messages?: { uid: number }[] }).messages ?? assert.fail(json)).map(({ uid }) => uid);

export async function get(node: ClusterNode, path: string, headers = {}): Promise<string> {
  const url = `http://127.0.0.1:${node.httpPort}${path}`;
  return await (await fetch(url, { headers: { ...headers, connection: 'close' } })).text();
}

/** @param subjects INBOX in UID order. The messages named `smtp-…` are flagged and have 500 lines. */
export async function assertSearches(
  node: ClusterNode,
  user: string,
  token: string,
  subjects: readonly string[],
): Promise<void> {
  const uidOf = (subject: string): number => subjects.indexOf(subject) + 1;
  const wanted = subjects.filter((subject) => subject.startsWith('smtp-'));
  const imap = await ImapClient.logIn(node.portOf('imap'), user, testPassword);
  try {
    await imap.run('EXAMINE INBOX');
    // The first release has no SORT.
    const [command, expected] =
      node.program === releasedProgram(releases[0]!.commit)
        ? ['UID SEARCH BODY 499', `* SEARCH ${wanted.map(uidOf).join(' ')}`]
        : ['UID SORT (SUBJECT) UTF-8 BODY 499', `* SORT ${wanted.toSorted().map(uidOf).join(' ')}`];
    assert.equal((await imap.run(command)).text().split('\r\n')[0], expected, `${command} through ${node.id}`);
  } finally {
    imap.close();
  }
  const search = async (parameters: string): Promise<number[]> =>
    uidsIn(await get(node, `/v1/search?${parameters}`, { authorization: `Bearer ${token}` }));
  assert.deepEqual(await search('subject=smtp-&text=499'), wanted.map(uidOf), `HTTP through ${node.id}`);
  if (node.program !== currentProgram) return;

  const query = '"line 499 of" is:flagged';
  const newestFirst = wanted.map(uidOf).toReversed();
  assert.deepEqual(await search(`q=${encodeURIComponent(query)}`), newestFirst, `HTTP query through ${node.id}`);
  const result = await runInProcess(['mailbox', 'search', user, query, '--json', '--data', node.dir], '');
  assert.deepEqual(uidsIn(expectDone(result, 'mailbox search').toString()), newestFirst, `command on ${node.id}`);
}

/** Makes enough changes for the mailbox to be indexed at once or by the next sweep, and leaves its flags as they were. */
export function makeIndexDue(node: ClusterNode, user: string): Promise<void> {
  return withImap(node, user, async (imap) => {
    await imap.mailboxOpen('INBOX');
    for (let count = 0; count < 24; count++) {
      await imap.messageFlagsAdd('1', ['\\Draft']);
      await imap.messageFlagsRemove('1', ['\\Draft']);
    }
  });
}

export async function assertNothingIndexed(node: ClusterNode, address: string): Promise<void> {
  const { stderr } = await runInProcess(['mailbox', 'index', address, '--wait', '--data', node.dir], '');
  assert.match(stderr, /featureOff/);
  const metrics = await get(node, '/metrics');
  assert.match(metrics, /^ringpost_search_index_bytes\S* 0$/m);
  assert.doesNotMatch(metrics, /^ringpost_search_\S* [1-9]/m);
}

export async function untilIndexed(node: ClusterNode, address: string, count: number): Promise<void> {
  const state = () => node.life.admin<{ indexed: number }>('mailbox-index', { address });
  await until(`${address} is indexed`, async () => ((await state())?.indexed ?? 0) >= count, 120_000, 250);
}
