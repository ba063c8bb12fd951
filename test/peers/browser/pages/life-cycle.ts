/** Unlocks an account that was broken into and ends one item, then secures and offboards it. */
import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict';
import { until } from '../../../../drill/harness/wait.ts';
import { checkPage } from '../support/browser.ts';
import { originOf } from '../support/sign-in.ts';
import { button, counts, expectRefusal, markup, rowsOf, shows, submit, takeSecret, type World } from './world.ts';

const [address, colleague] = ['leo@example.org', 'user10@example.org'];
const stolen = 'stolen password';

export async function useLifeCycle(world: World): Promise<void> {
  const { page, tab, node } = world;
  const logIn = async (password: string): Promise<string> => {
    const headers = { authorization: `Basic ${btoa(`${address}:${password}`)}` };
    const response = await fetch(`${originOf(node)}/v1/folders`, { headers });
    return ((await response.json()) as { code?: string }).code ?? 'ok';
  };
  await node.admin('account-add', { address, password: stolen, displayName: 'Leo', quotaBytes: null });
  for (const label of ['Phone', markup]) await node.admin('app-password-create', { address, label });
  await node.admin('account-set', { address, forward: { targets: ['eve@far.example'], keepsCopy: true } });
  await node.admin('sieve-put', { address, name: 'main', source: 'redirect "eve@near.example";', activates: true });
  await node.admin('shared-grant', { address, user: 'user11@example.org', rights: 'read' });
  await node.admin('account-send-as', { address, grant: [colleague], revoke: [] });
  await node.admin('address-add', {
    address: 'team@example.org',
    targets: [address, colleague],
    type: 'alias',
    keep: null,
  });
  // Failures are counted at once, but answered after a delay.
  const guesses = Promise.all(Array.from({ length: 20 }, (_, index) => logIn(`guess ${index}`)));
  const isLocked = async (): Promise<boolean> =>
    JSON.stringify(await node.admin('account-show', { address, withHoldings: true })).includes('lockOuts');
  await until('the account is locked', isLocked, 60_000);

  await page.goto(`${originOf(node)}/console/accounts/${encodeURIComponent(address)}`);
  await shows(rowsOf(page, 'Passwords and sign-ins'), markup);
  await shows(rowsOf(page, 'Filters, forwarding and sharing'), 'eve@near.example');
  await checkPage(tab, 'account-holdings');
  await button(page, /^Unlock /).click();
  await submit(page, 'Unlock');
  await counts(rowsOf(page, 'Lock-outs'), 0);
  await button(page, 'Revoke App passwords: Phone').click();
  await submit(page, 'Revoke');
  await counts(rowsOf(page, 'Passwords and sign-ins'), 2);

  await button(page, 'Secure account').click();
  await shows(rowsOf(page, 'Planned changes'), 'eve@far.example');
  await shows(rowsOf(page, 'Not changed'), colleague);
  equal(await logIn(stolen), 'ok');
  await page.getByRole('checkbox').check();
  await checkPage(tab, 'secure-preview');
  await submit(page, 'Secure account');
  await shows(rowsOf(page, 'Changes made'), /eve@far\.example[^]*Undo/);
  await checkPage(tab, 'secure-result');
  equal(await logIn(await takeSecret(page)), 'mustChangePassword');
  await counts(rowsOf(page, 'Passwords and sign-ins'), 1);
  await counts(rowsOf(page, 'Filters, forwarding and sharing'), 1);

  await button(page, 'Offboard').click();
  await submit(page, 'Preview', { 'Hand the mail to': address, 'Automatic reply': 'Leo has left.' });
  await expectRefusal(world, /same account/);
  await submit(page, 'Preview', { 'Hand the mail to': colleague });
  await shows(rowsOf(page, 'Planned changes'), 'team@example.org');
  partialDeepStrictEqual(await node.admin('account-show', { address }), { state: 'active' });
  await submit(page, 'Offboard account');
  await shows(page.getByRole('dialog'), `${address} is offboarded`);
  await submit(page, 'Done');
  await shows(page, 'No aliases.');
  await shows(rowsOf(page, 'Filters, forwarding and sharing'), 'Vacation reply');
  partialDeepStrictEqual(await node.admin('account-show', { address }), {
    state: 'disabled',
    forward: { targets: [colleague] },
  });
  await guesses;
  deepEqual(tab.errors, []);
}
