/** Every way of taking access away works remotely on a full disk, with its audit record. The notices follow once there is space. */
import { deepEqual, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { until } from '../../drill/harness/wait.ts';
import { say } from '../actors/admin/admin-world.ts';
import { AuthClient } from '../support/auth-client.ts';
import { ImapClient } from '../support/imap-client.ts';
import { atEnd, nodeFor, ownedBy } from '../support/process-place.ts';

/** A name that ends in @ is in example.org. ID is the id that the first command returns. */
const table: readonly (readonly [give: string | null, take: string])[] = [
  ['token create bob@', 'token revoke bob@ ID'],
  ['app-password create bob@ phone', 'app-password revoke bob@ ID'],
  [null, 'session revoke --account bob@'],
  [null, 'second-factor reset --account bob@'],
  ['account send-as bob@ --grant ann@', 'account send-as bob@ --revoke ann@'],
  ['shared grant info@ bob@ write --send-as', 'shared grant info@ bob@ read'],
  [null, 'shared revoke info@ bob@'],
  ['account set bob@ --forward bob@outside.test', 'account set bob@ --forward none'],
  ['address add sales@ --to ann@ bob@ eve@', 'address set sales@ --remove bob@'],
  ['address add old@ --to bob@', 'address remove old@'],
  ['group create team@ ann@ bob@ eve@ --shared-mailbox --owner bob@ eve@', 'group remove-member team@ bob@'],
  [null, 'group set team@ --remove-owner bob@ --posting members'],
  ['group create club@ bob@ --shared-mailbox', 'group remove club@'],
  [null, 'sieve deactivate bob@'],
  [null, 'account limit bob@ --per-hour 1'],
  [null, 'sender pause bob@'],
  [null, 'account passwd bob@'],
  [null, 'account disable bob@'],
  ['account set eve@ --forward eve@outside.test', 'account secure eve@ --yes'],
  ['shared grant info@ eve@ write --send-as', 'account offboard eve@ --hand-to ann@ --reply Gone --yes'],
  [null, 'account remove eve@ --yes'],
  [null, 'shared remove info@ --yes'],
  ['role add desk --permission account.read,password.write', 'role set desk --revoke password.write'],
  ['operator add dan --role desk', 'operator set dan --role observer --generate-password'],
  ['operator token dan', 'operator revoke dan --all'],
  [null, 'session revoke --operator dan'],
  [null, 'operator set dan --disable'],
  [null, 'operator remove dan'],
  [null, 'role remove desk'],
  [null, 'set webmail.enabled false'],
];

const wordsOf = (line: string): string[] => line.split(' ').map((word) => word.replace(/@$/, '@example.org'));

const local = async (node: RingpostNode, line: string, input = ''): Promise<any> =>
  JSON.parse(String(expectDone(await node.cli(wordsOf(`${line} --json`), input), line)));

void test('access can be taken away on a full disk', async (t) => {
  const bob = 'bob@example.org';
  const port = await steadyPort();
  const sets = [`imap.listen=127.0.0.1:${port}`, 'imap.allowClearAuth=true'];
  let node = await nodeFor(t, { sets });
  const restart = async (...more: string[]): Promise<void> => {
    await node.kill();
    const logged = node.log.length;
    node = ownedBy(t, await RingpostNode.spawn({ ...node.spec, words: ['start'], sets: [...sets, ...more] }));
    // A full node does not report itself as ready.
    await until('the node runs', async () => node.log.includes(' is running: ', logged), 120_000, 100);
  };

  for (const address of [bob, 'eve@example.org']) await addAccount(node, address);
  for (const line of ['shared create info@', 'shared grant bob@ ann@ read --folder INBOX']) await local(node, line);
  await local(node, 'operator add boss --role admin --password-stdin', testPassword);
  const { token } = await local(node, 'operator token boss');
  const lines: string[] = [];
  for (const [give, take] of table) lines.push(give === null ? take : take.replace('ID', (await local(node, give)).id));

  const scim = async (method: string, path: string, body?: object): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${node.httpPort}/scim/v2/${path}`, {
      method,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/scim+json' },
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    ok(response.ok, `${method} ${path}: ${text}`);
    return text && JSON.parse(text).id;
  };
  const ids: string[] = [];
  for (const userName of wordsOf('off@ gone@ moved@ stays@')) ids.push(await scim('POST', 'Users', { userName }));
  const members = ids.map((value) => ({ value }));
  const vault = await scim('POST', 'Groups', { displayName: 'vault@example.org', members });

  await restart('store.freeBytesMin=1000GB');
  const url = `http://127.0.0.1:${node.httpPort}`;
  match((await node.cli(wordsOf('account add new@'))).stderr, /storageFull/);
  await new AuthClient(url, 'operator').ok('password', { name: 'boss', password: testPassword });
  const browser = new AuthClient(url, 'account');
  await browser.ok('password', { name: bob, password: testPassword });

  const imap = new ImapClient(port);
  atEnd(t, () => imap.hangUp());
  await imap.until(/\* OK/);
  for (const command of [
    `LOGIN ${bob} "${testPassword}"`,
    'SETACL INBOX ann@example.org -r',
    'DELETEACL INBOX ann@example.org',
  ])
    match(await imap.ask(command), /^t OK/m);

  await browser.ok('/account/api/password-change', { current: testPassword, password: 'quite another long phrase' });

  await scim('PATCH', `Users/${ids[0]}`, { Operations: [{ op: 'replace', path: 'active', value: false }] });
  await scim('DELETE', `Users/${ids[1]}`);
  await scim('PATCH', `Groups/${vault}`, { Operations: [{ op: 'remove', path: `members[value eq "${ids[2]}"]` }] });
  match(String(expectDone(await node.cli(['account', 'list']), 'list')), /gone@.*disabled[^]*off@.*disabled/);
  deepEqual((await local(node, 'group show vault@')).memberCount, 1);
  await scim('DELETE', `Groups/${vault}`);

  const failures: string[] = [];
  for (const line of lines) {
    const { status, text, err } = await say([...wordsOf(line), '--url', url], '', false, { RINGPOST_TOKEN: token });
    if (status !== 0 || /storageFull/.test(text + err)) failures.push(`${line}: ${text}${err}`);
  }
  deepEqual(failures, []);
  match(JSON.stringify(await local(node, 'audit --action account-passwd')), /"boss"/);
  deepEqual(await local(node, 'mailbox list bob@'), []);

  await restart();
  const isTold = async () => (await local(node, 'mailbox search bob@ reset password boss')).messages.length === 1;
  await until('the notice has arrived', isTold, 60_000, 250);
});
