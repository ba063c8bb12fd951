/** A library node shares neither a directory nor a cluster with the mail server of any release. */
// Tier: long
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { freePort } from '../../drill/harness/child.ts';
import { defineActor, startNode } from '../../library/runtime.ts';
import { digestsOf } from '../support/directory-content.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { atEnd, nodeFor, tempDir } from '../support/process-place.ts';
import { currentProgram, releasedProgram, releases } from './releases.ts';

const library = { kinds: [defineActor({ name: 'counter' })], log: () => undefined };
const newAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`;

const run = (program: string, data: string, ...words: string[]) =>
  promisify(execFile)(process.execPath, [program, ...words, '--data', data], { timeout: 60_000 });

async function invitationOf(program: string, data: string): Promise<{ seeds: [string]; token: string }> {
  const { stdout } = await run(program, data, 'token', 'create', '--json');
  const { address, token } = JSON.parse(stdout) as { address: string; token: string };
  return { seeds: [address], token };
}

async function keepApart(t: TestContext, program: string): Promise<void> {
  type Invitation = Awaited<ReturnType<typeof invitationOf>>;
  const joinAsServer = async ({ seeds, token }: Invitation) =>
    run(
      program,
      tempDir(t),
      'join',
      ...seeds,
      '--token',
      token,
      '--node',
      'n2',
      '--set',
      `mesh.listen=${await newAddress()}`,
    );
  const joinAsLibrary = async (invitation: Invitation) =>
    (await startNode({ ...library, ...invitation, data: tempDir(t), listen: await newAddress() })).close();

  const serverData = join(tempDir(t), 'node');
  const server = await nodeFor(t, { program, dataDir: serverData, sets: [`mesh.listen=${await newAddress()}`] });
  const toServers = await invitationOf(program, serverData);
  await assert.rejects(joinAsLibrary(toServers), { code: 'otherApplication' });
  await joinAsServer(toServers);
  await server.kill();
  const serverFiles = digestsOf(serverData);
  await assert.rejects(startNode({ ...library, data: serverData }), {
    code: 'dataForeign',
    message: /Ringpost server/,
  });
  assert.deepEqual(digestsOf(serverData), serverFiles);

  const data = tempDir(t);
  const node = await startNode({ ...library, data, listen: await newAddress() });
  atEnd(t, () => node.close());
  const toLibrary = await invitationOf(currentProgram, data);
  await assert.rejects(joinAsServer(toLibrary), { stderr: /server cannot join/ });
  await joinAsLibrary(toLibrary);
  await node.close();
  const libraryFiles = digestsOf(data);
  for (const command of ['start', 'init', 'quickstart']) {
    await assert.rejects(run(program, data, command), { stderr: /dataForeign|startNode/ });
    assert.deepEqual(digestsOf(data), libraryFiles, command);
  }
}

void test('this server and a library node refuse each other', (t) => keepApart(t, currentProgram));

for (const { commit } of releases) {
  const name = `${commit.slice(0, 7)} and a library node refuse each other`;
  void test(name, onlyInLongRun, (t) => keepApart(t, releasedProgram(commit)));
}
