/** The replies of the SMTP listener while a nearby replica lacks the latest changes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { expectReply } from '../../../../drill/harness/smtp-answers.ts';
import type { ActorRef, AskOptions } from '../../../../runtime/actor/actor.ts';
import { SmtpWorld, submissionListener, testCore } from '../../../support/smtp-edge-world.ts';

async function loggedIn(t: TestContext) {
  const world = await SmtpWorld.start({ listener: submissionListener });
  t.after(() => world.stop());
  const client = await world.client();
  expectReply(await client.ask(`AUTH PLAIN ${btoa('\0ann@example.org\0secret')}`), 235);
  const [leader, replica] = [world.core, testCore()];
  const confirmed = leader.query.bind(leader);
  leader.query = (ref: ActorRef, query: { readonly kind: string }, options?: AskOptions) => {
    options?.recent?.(0);
    return options?.recent === undefined ? confirmed(ref, query) : replica.query(ref, query);
  };
  leader.calls.length = 0;
  const mail = async (from: string, code: number): Promise<void> => {
    await client.ask('RSET');
    expectReply(await client.ask(`MAIL FROM:<${from}>`), code);
  };
  return { leader, replica, client, mail };
}

void test('MAIL and RCPT of an account need no leader, and no cache delays a revocation further', async (t) => {
  const { leader, replica, client, mail } = await loggedIn(t);
  await mail('ann@example.org', 250);
  expectReply(await client.ask('RCPT TO:<friend@remote.example>'), 250);
  assert.deepEqual(leader.calls, []);
  for (const core of [leader, replica]) core.setAccount('a-m-ann', { enabled: false }, false);
  await mail('ann@example.org', 550);
});

void test('an account that was just enabled again is not refused', async (t) => {
  const { replica, mail } = await loggedIn(t);
  replica.setAccount('a-m-ann', { enabled: false });
  await mail('ann@example.org', 250);
});

void test('a send-as permission that was just granted is not refused', async (t) => {
  const { leader, mail } = await loggedIn(t);
  await mail('bob@example.org', 550);
  leader.setAccount('a-m-ann', { sendAs: ['bob@example.org'] });
  await mail('bob@example.org', 250);
});
