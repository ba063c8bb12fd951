/** OpenDKIM verifies the signatures that Ringpost makes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requiresTool } from '../../drill/harness/tools.ts';
import { mails, opendkimSays, signed } from '../actors/directory/dkim/dkim-world.ts';

for (const [name, mail] of Object.entries(mails)) {
  void test(`opendkim: a mail ${name}`, requiresTool('opendkim'), async () => {
    assert.deepEqual(await opendkimSays(await signed(mail)), ['pass rsa-sha256', 'pass ed25519-sha256']);
  });
}
