/** fetchmail over POP3: unique-ids are the same on each node and over the death of one; what is fetched for good is gone. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterNode } from '../../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../../drill/harness/process-command.ts';
import { listMailbox, testPassword } from '../../../drill/harness/process-mailboxes.ts';
import { account, type ClientWorld, put, runClient } from './world.ts';

/** The second node dies in it. */
export async function fetchmail(world: ClientWorld): Promise<void> {
  const [n1, n2, n3] = world.nodes;
  const address = await account(world, 'fetchmail', 20);
  const fetch = (node: ClusterNode, ...options: readonly string[]) => fetched(world, address, node, options);
  assert.deepEqual(await fetch(n2, '--keep'), subjects(1, 20));
  assert.deepEqual(await fetch(n3, '--keep'), [], 'another node has the same unique-ids');
  await n2.kill();
  assert.deepEqual(await fetch(n3, '--keep'), [], 'and so has whoever takes over');
  await put(world, address, 21, 5);
  assert.deepEqual(await fetch(n1, '--keep'), subjects(21, 25));
  assert.deepEqual(await fetch(n1, '--all', '--nokeep'), subjects(1, 25));
  assert.deepEqual(await listMailbox(n3.life, address), []);
}

const subjects = (from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, i) => `mail ${from + i}`);

/** Subjects of what came. */
async function fetched(
  { directory, certificatePath }: ClientWorld,
  address: string,
  node: ClusterNode,
  options: readonly string[],
): Promise<string[]> {
  const [rules, box] = [join(directory, 'fetchmailrc'), join(directory, 'fetched')];
  const where = `poll localhost protocol POP3 port ${node.portOf('pop3s')} uidl auth password`;
  const who = `username "${address}" password "${testPassword}"`;
  const how = `ssl sslcertck sslcertfile "${certificatePath}" mda "cat >> ${box}"`;
  writeFileSync(rules, `${where} ${who} ${how}\n`, { mode: 0o600 });
  writeFileSync(box, '');
  const files = ['--idfile', join(directory, 'ids'), '--pidfile', join(directory, 'pid')];
  const done = await runClient('fetchmail', ['-f', rules, '--nosyslog', ...files, ...options]);
  // 1: there was no mail for us.
  if (done.status !== 1) expectDone(done, 'fetchmail');
  return [...readFileSync(box, 'utf8').matchAll(/^Subject: (.*)$/gm)].map(([, subject]) => String(subject));
}
