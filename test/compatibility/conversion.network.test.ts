/** The data directory of each release is encrypted and then gets a new key, with kill -9 on the way. No clear text remains. */
import assert from 'node:assert/strict';
import { createPublicKey, randomBytes } from 'node:crypto';
import { copyFileSync, renameSync, watch } from 'node:fs';
import { test, type TestContext } from 'node:test';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, untilListed } from '../../drill/harness/process-mailboxes.ts';
import { until } from '../../drill/harness/wait.ts';
import type { StoreStatus } from '../../runtime/store/conversion/store-status.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { ann } from '../support/process-place.ts';
import { readMailbox } from './contents.ts';
import { createKey, filesOf, findCanaries, storeStatusOf, untilStore, useCurrent } from './encryption.ts';
import { type Release, releases } from './releases.ts';
import { sendBySmtp, startSite, withImap } from './site.ts';

const waitMsMax = 120_000;
const bob = 'bob@example.org';
/** A pass then takes many seconds, so that kill -9 comes in its middle. */
const slowly = 'store.conversionBytesPerSecond=64KB';
/** Compression would hide the canaries too. */
const uncompressed = 'store.compression=false';
const randomWord = (): string => randomBytes(12).toString('hex');

interface Canaries extends Record<string, string> {
  readonly subject: string;
  readonly body: string;
}

function messageWith({ subject, body }: Canaries, n: number, lines: number): Buffer {
  const text = Array.from({ length: lines }, (_, line) => `${body} line ${line} of ${n}`);
  return Buffer.from([`Subject: ${subject} ${n}`, `Message-ID: <${n}@example.net>`, '', ...text, ''].join('\r\n'));
}

/** No command shows a private key, so it is taken from the files, and recognised by its public key in DNS. */
async function dkimKeyLine(node: ClusterNode): Promise<string> {
  const published = JSON.stringify(await node.ask(['dns', 'example.org']));
  const text = Buffer.concat([...filesOf(node).values()]).toString('latin1');
  const pems = text.match(/-----BEGIN PRIVATE KEY-----\n[\w+/=\n]{1000,}-----END PRIVATE KEY-----/g) ?? [];
  const publicPart = (pem: string): string =>
    createPublicKey(pem).export({ type: 'spki', format: 'der' }).toString('base64').slice(50, 100);
  const pem = pems.find((each) => published.includes(publicPart(each))) ?? assert.fail('no DKIM key is in the files');
  return pem.split('\n')[10]!;
}

/** Writes mail and secrets with the release. One message is deleted, so its canaries are only in free pages. */
async function writeCanaries(node: ClusterNode): Promise<Canaries> {
  const canaries = { subject: randomWord(), body: randomWord(), relayPassword: randomWord() };
  const deleted = { subject: randomWord(), body: randomWord() };
  for (const address of [ann, bob]) await addAccount(node.life, address);
  expectDone(await node.cli(['set', 'relay.password', '--stdin'], canaries.relayPassword), 'set relay.password');
  await sendBySmtp(node, [ann], messageWith(deleted, 0, 5_000));
  for (let n = 1; n <= 10; n++) await sendBySmtp(node, [ann], messageWith(canaries, n, n === 1 ? 50_000 : 10));
  await untilListed(node.life, ann, 11, waitMsMax);
  await withImap(node, ann, async (imap) => {
    await imap.mailboxOpen('INBOX');
    assert.ok(await imap.messageDelete('1', { uid: true }));
  });
  return { ...canaries, deletedSubject: deleted.subject, deletedBody: deleted.body, dkimKey: await dkimKeyLine(node) };
}

/** Starts the node, and kills it as soon as it creates the file. */
async function killAt(node: ClusterNode, file: string): Promise<void> {
  let killed: Promise<unknown> | undefined;
  const watcher = watch(node.dir, (_, name) => {
    if (name === file) killed ??= node.kill();
  });
  try {
    await node.spawn();
    await until(`the node creates ${file}`, () => killed !== undefined, waitMsMax);
    await killed;
  } finally {
    watcher.close();
  }
}

/** Waits until the pass has begun, delivers a message, and kills the node before the pass ends. */
async function killInPass(node: ClusterNode, message: Buffer): Promise<void> {
  await untilStore(node, 'rows are converted', ({ conversion }) => (conversion?.doneRows ?? 0) > 0);
  await sendBySmtp(node, [bob], message);
  const { encryption, conversion } = await storeStatusOf(node);
  await node.kill();
  assert.deepEqual([encryption, conversion?.phase], ['converting', 'rewritingRows']);
}

async function rotateKey(node: ClusterNode, keyFile: string, message: Buffer): Promise<void> {
  const [oldCopy, newFile] = [`${keyFile}.old`, await createKey(`${keyFile}.new`)];
  copyFileSync(keyFile, oldCopy);
  await node.ask(['store', 'rotate-key', newFile]);
  await node.kill();
  useCurrent(node, keyFile, uncompressed, slowly);
  await node.start();
  assert.match((await node.cli(['store', 'rotate-key', '--finish'])).stderr, /storeKeyNotInPlace/);
  renameSync(newFile, keyFile);
  await node.kill();
  await node.start();
  await node.ask(['store', 'rotate-key', '--finish']);
  await node.ask(['store', 'rotate-key', '--reencrypt']);
  await killInPass(node, message);

  useCurrent(node, oldCopy);
  await node.spawn();
  await until('the start with the old key fails', () => node.life.exit !== undefined, waitMsMax);
  assert.match(node.life.lastWords, /storeKeyWrong/);
}

async function convert(t: TestContext, { commit, dataFormat }: Release): Promise<void> {
  const node = (await startSite(t, commit, 1, { sets: dataFormat === 2 ? [] : [uncompressed] })).cluster.node('n1');
  const canaries = await writeCanaries(node);
  const mailbox = await readMailbox(node, ann);
  await node.kill();
  const foundBefore = new Set(findCanaries(node, canaries).map((found) => found.split(' ')[0]));
  assert.deepEqual(foundBefore, new Set(Object.keys(canaries)), 'the release leaves every canary in clear');

  const keyFile = await createKey(`${node.dir}.key`);
  const sent = [messageWith(canaries, 11, 100), messageWith(canaries, 12, 100)] as const;
  const assertConverted = async (dataKeyId: number): Promise<void> => {
    useCurrent(node, keyFile, uncompressed);
    await node.start();
    const status = await node.ask<StoreStatus>(['store', 'status', '--wait']);
    assert.deepEqual([status.dataFormat, status.encryption, status.dataKeyId], [3, 'on', dataKeyId]);
    assert.deepEqual(findCanaries(node, canaries), []);
    assert.deepEqual(await readMailbox(node, ann), mailbox);
    const received = await withImap(node, bob, async (imap) => {
      await imap.mailboxOpen('INBOX');
      return await imap.fetchAll('1:*', { source: true });
    });
    const tails = received.map(({ source }, at) => source?.subarray(-sent[at]!.length));
    assert.deepEqual(tails, sent.slice(0, dataKeyId), 'mail that arrived during a pass');
  };

  useCurrent(node, keyFile, uncompressed, slowly);
  await killAt(node, 'store-keys.json');
  await node.start();
  await killInPass(node, sent[0]);
  useCurrent(node, keyFile, uncompressed);
  await killAt(node, 'store.lmdb.compacting');
  await assertConverted(1);

  await rotateKey(node, keyFile, sent[1]);
  await assertConverted(2);
  await node.terminate();
  assert.deepEqual(findCanaries(node, canaries), []);
}

for (const release of releases) {
  void test(
    `data of ${release.commit.slice(0, 7)} is encrypted and re-keyed, and no clear text remains`,
    onlyInLongRun,
    (t) => convert(t, release),
  );
}
