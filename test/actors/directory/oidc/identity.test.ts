import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accountOfIdentity } from '../../../../actors/directory/oidc/identity.ts';
import { readOidcSettings } from '../../../../actors/directory/oidc/provider.ts';
import { adminWorld } from '../../admin/admin-world.ts';

void test('a verified address opens a personal account, but not a shared mailbox', async (t) => {
  const world = await adminWorld();
  t.after(() => world.stop());
  await world.json(['domain', 'add', 'example.org']);
  await world.json(['account', 'add', 'ann@example.org']);
  await world.json(['shared', 'create', 'info@example.org']);
  const { core } = world.context;
  const setting = await readOidcSettings(core);
  const opened = async (email: string): Promise<string | null> => {
    const identity = { issuer: 'https://id.example.org', subject: email, claims: { email, email_verified: true } };
    return (await accountOfIdentity(core, identity, setting))?.address ?? null;
  };
  assert.equal(await opened('ann@example.org'), 'ann@example.org');
  assert.equal(await opened('info@example.org'), null);
});
