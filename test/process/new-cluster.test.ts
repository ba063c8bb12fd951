/** A new cluster enforces the inbound checks, and a later start does not change what the operator chose. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeProgram } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { programPath, RingpostNode } from '../../drill/harness/process-node.ts';
import { ownedBy, tempDir } from '../support/process-place.ts';

void test('a new cluster enforces even if its first start failed, and status suggests it once it is off', async (t) => {
  const dataDir = join(tempDir(t), 'n1');
  const occupant = createServer().listen(0, '127.0.0.1');
  t.after(() => occupant.close());
  await once(occupant, 'listening');
  const taken = `--set=smtp.listen=127.0.0.1:${(occupant.address() as AddressInfo).port}`;
  const failed = await runCommand(nodeProgram(), [programPath, 'start', '--data', dataDir, taken]);
  assert.match(failed.stderr, /addressTaken/);

  let node = ownedBy(t, await RingpostNode.start({ dataDir }));
  const run = async (line: string): Promise<string> => expectDone(await node.cli(line.split(' ')), line).toString();
  assert.match(await run('get inbound.enforce'), /^true/);
  assert.match(await run('get mailbox.keepDeleted'), /^1209600000/);
  assert.doesNotMatch(await run('status'), /suggestion/);

  await run('set spam.signals --default');
  assert.match(await run('status'), /suggestion: .*\n.* set spam\.signals on/);
  assert.match(await run('doctor --only filters'), /set spam\.signals on/);

  await run('set inbound.enforce --default');
  await node.stop();
  node = ownedBy(t, await RingpostNode.start({ dataDir }));
  assert.match(await run('status'), /· healthy\n[^]*suggestion: .*\n.*ringpost\.mjs set inbound\.enforce true/);
});
