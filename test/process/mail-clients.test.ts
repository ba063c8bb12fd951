/** Programs that people read mail with, on one cluster of three nodes: each with an account of its own, on several nodes. */
// Tier: long
import { test } from 'node:test';
import { requiresTool } from '../../drill/harness/tools.ts';
import { deaths } from './mail-clients/deaths.ts';
import { fetchmail } from './mail-clients/fetchmail.ts';
import { imapflow } from './mail-clients/imapflow.ts';
import { imaplib } from './mail-clients/imaplib.ts';
import { mbsync } from './mail-clients/mbsync.ts';
import { mutt } from './mail-clients/mutt.ts';
import { takeover } from './mail-clients/takeover.ts';
import { clientWorld } from './mail-clients/world.ts';

void test('mail clients', async (t) => {
  const world = await clientWorld(t);
  await t.test('imaplib: what old programs do', requiresTool('python3'), () => imaplib(world));
  await t.test('imapflow: who was away is told what has changed, and so is who waits', () => imapflow(world));
  await t.test('mutt: sends with a copy, and moves mails', requiresTool('mutt', 'script'), () => mutt(world));
  await t.test('mbsync: both sides become the same, and then nothing is to do', requiresTool('mbsync'), (each) =>
    mbsync(world, each),
  );
  await t.test('IMAP sessions do not notice that the leader of their mailbox dies', (each) => takeover(world, each));
  await t.test(
    'mbsync: no UID is used again and no mail vanishes or returns when nodes die',
    requiresTool('mbsync'),
    (each) => deaths(world, each),
  );
  // The last one, since a node dies in it.
  await t.test('fetchmail: over the death of a node no mail comes twice', requiresTool('fetchmail'), () =>
    fetchmail(world),
  );
});
