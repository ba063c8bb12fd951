/** A mutant passed to the drill with `--program` takes effect in a node that the launcher starts. */
// Tier: long
import { equal } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from '../../../drill/harness/child.ts';
import { untilListed } from '../../../drill/harness/process-mailboxes.ts';
import { SmtpClient } from '../../../drill/harness/smtp-client.ts';
import { deliver } from '../../../drill/harness/smtp-delivery.ts';
import { ann, nodeFor } from '../../support/process-place.ts';

void test('a node with duplicate detection mutated away stores a resent message twice', async (t) => {
  const node = await nodeFor(t, {
    program: join(repositoryRoot, 'test/sim/mutants/program.ts'),
    environment: { SIM_MUTANT: 'a resend taken for a new mail' },
  });
  const client = new SmtpClient({ port: node.smtpPort });
  await client.hello();
  const message = Buffer.from('Message-ID: <resent@client.example>\r\nSubject: resent\r\n\r\ntext\r\n');
  for (let attempt = 0; attempt < 2; attempt++) {
    equal((await deliver(client, { from: 'bob@client.example', to: [ann] }, message)).outcome, 'accepted');
  }
  await client.quit();
  equal((await untilListed(node, ann, 2)).length, 2);
});
