/** Thunderbird sets itself up from autoconfig, and keeps running while the node that serves it is killed. */
// Tier: long
import { deepEqual, equal, match } from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { until } from '../../drill/harness/wait.ts';
import { addresses, name, password, requiresClient, startWorld, user } from './one-name-cluster.ts';
import { enterOwnNetwork } from './own-network.ts';
import { startThunderbird } from './thunderbird.ts';

enterOwnNetwork();

const setUp = `
  const [authority, address, password] = args;
  const load = (name) => ChromeUtils.importESModule('resource:///modules/accountcreation/' + name + '.sys.mjs')[name];
  Cc['@mozilla.org/security/x509certdb;1'].getService(Ci.nsIX509CertDB).addCertFromBase64(authority, 'C,,');
  const config = await load('FetchConfig').fromISP(address.split('@')[1], address, new AbortController().signal);
  load('AccountConfig').replaceVariables(config, 'Ann', address, password);
  config.rememberPassword = true;
  await load('CreateInBackend').createAccountInBackend(config);
  return [config.incoming, config.outgoing].map((each) => each.type + ' ' + each.hostname + ':' + each.port);`;

const withAccount = `
  const { MailServices } = ChromeUtils.importESModule('resource:///modules/MailServices.sys.mjs');
  const account = MailServices.accounts.accounts.find((each) => each.incomingServer.type === 'imap');
  const inbox = account.incomingServer.rootFolder.getFolderWithFlags(Ci.nsMsgFolderFlags.Inbox);
  const finished = (start) =>
    new Promise((resolve) => start({ OnStartRunningUrl() {}, OnStopRunningUrl: (url, status) => resolve(status) }));`;

/** Returns the messages whose bodies are on the client's disk. */
const sync = `${withAccount}
  await finished((listener) => inbox.QueryInterface(Ci.nsIMsgImapMailFolder).updateFolderWithListener(null, listener));
  await finished((listener) => inbox.downloadAllForOffline(listener, null));
  return [...inbox.messages]
    .filter((each) => each.flags & Ci.nsMsgMessageFlags.Offline)
    .map((each) => ({ uid: each.messageKey, subject: each.mime2DecodedSubject, isFlagged: each.isFlagged }))
    .sort((a, b) => a.uid - b.uid);`;

const flag = `${withAccount}
  inbox.markMessagesFlagged([inbox.GetMessageHeader(args[0])], true);`;

const send = `${withAccount}
  const create = (name, type) => Cc['@mozilla.org/messengercompose/' + name + ';1'].createInstance(type);
  const identity = account.defaultIdentity;
  const composeFields = create('composefields', Ci.nsIMsgCompFields);
  Object.assign(composeFields, { from: identity.email, to: identity.email, subject: args[0], body: 'Grüße' });
  const parameters = create('composeparams', Ci.nsIMsgComposeParams);
  Object.assign(parameters, { composeFields, identity, format: Ci.nsIMsgCompFormat.PlainText });
  await MailServices.compose.initCompose(parameters).sendMsg(Ci.nsIMsgCompDeliverMode.Now, identity, account.key, null, null);`;

async function deliver(node: ClusterNode, subjects: readonly string[]): Promise<void> {
  const client = new SmtpClient({ port: node.smtpPort });
  await client.hello();
  for (const subject of subjects) {
    for (const line of ['MAIL FROM:<bea@example.net>', `RCPT TO:<${user}>`, 'DATA']) await client.ask(line);
    match((await client.ask(`From: <bea@example.net>\r\nSubject: ${subject}\r\n\r\nHello.\r\n.`)).text, /^250/);
  }
  await client.quit();
}

void test('Thunderbird syncs and sends across a failover', requiresClient('thunderbird', 'curl', 'ss'), async (t) => {
  const { directory, cluster, root, withNames, run } = await startWorld(t);
  const thunderbird = await startThunderbird(t, directory, withNames);
  const authority = new X509Certificate(readFileSync(root)).raw.toString('base64');
  deepEqual(await thunderbird(setUp, authority, user, password), [`imap ${name}:993`, `smtp ${name}:465`]);

  const countOnServer = async (folder: string, criteria: string): Promise<number> => {
    const login = ['--noproxy', '*', '--cacert', root, '-u', `${user}:${password}`];
    const found = await run('curl', '-sS', ...login, `imaps://${name}/${folder}`, '-X', `SEARCH ${criteria}`);
    return found.match(/\d+/g)?.length ?? 0;
  };
  const expected: string[] = [];
  const synced = async () => {
    let messages: { uid: number; subject: string; isFlagged: boolean }[] = [];
    const hasAll = async () => (messages = await thunderbird(sync)).length >= expected.length;
    await until('Thunderbird has all messages', hasAll, 90_000, 500);
    deepEqual(
      messages.map(({ subject }) => subject),
      expected,
    );
    return messages;
  };
  const work = async (node: ClusterNode, round: number) => {
    const subjects = Array.from({ length: 10 }, (_, at) => `received ${round}.${at}`);
    await deliver(node, subjects);
    expected.push(...subjects);
    await thunderbird(flag, (await synced()).at(-1)!.uid);
    await until('the flag is stored', async () => (await countOnServer('INBOX', 'FLAGGED')) === round, 60_000, 500);

    expected.push(`Grüße ${round}`);
    await thunderbird(send, expected.at(-1));
    await until('the copy is in Sent', async () => (await countOnServer('Sent', 'ALL')) === round, 60_000, 500);
    return await synced();
  };

  const before = await work(cluster.node('n1'), 1);
  const connections = await run('ss', '-Htn', 'state', 'established', 'dport = :993');
  const victim = cluster.nodes[addresses.indexOf(/([\d.]+):993\b/.exec(connections)![1]!)]!;
  await victim.kill();
  // The client's next attempt meets the failover itself.
  deepEqual(await synced(), before);
  await cluster.waitFailedOver();

  const after = await work(cluster.nodes.find(({ isRunning }) => isRunning)!, 2);
  deepEqual(after.slice(0, before.length), before);
  equal(await countOnServer('INBOX', 'ALL'), after.length);
  equal(await countOnServer('Sent', 'ALL'), 2);
});
