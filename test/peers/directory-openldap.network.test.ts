/** Accounts from a real OpenLDAP that returns at most 500 entries, even in pages, as it does by default. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requiresTool } from '../../drill/harness/tools.ts';
import { openLdapCompany } from './directory-openldap.ts';
import { accountsOf, attempt, crowd, firstPassword, Office, run, runScenario } from './directory-scenario.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

void test('accounts follow an OpenLDAP', requiresTool('slapd', 'ldapmodify'), async (t) => {
  const company = await openLdapCompany(t, '500');
  const office = await Office.open(t, company);
  const { node } = office;

  await runScenario(office);

  await t.test('600 people give an error, and nothing changes', async () => {
    const accounts = await accountsOf(node);
    await company.setEnabled('cy', false);
    await company.hireMany(crowd);
    assert.notEqual((await attempt(node, 'directory sync')).status, 0);
    assert.equal((await run(node, 'directory status')).last.error.code, 'ldapLimitExceeded');
    assert.deepEqual(await accountsOf(node), accounts);
    await office.assertLogins('fay', firstPassword, 'ok');
  });
});
