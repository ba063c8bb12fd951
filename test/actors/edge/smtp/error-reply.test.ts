import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorReply, replies } from '../../../../actors/edge/smtp/replies.ts';
import { turnDelayed, turnInterrupted } from '../../../../runtime/actor/codes.ts';

void test('a sender whose delivery the watchdog stops is told to try again, and learns nothing of the actor', () => {
  const turn = 'command "deliver" of mailbox m1';
  for (const error of [turnInterrupted(turn, 'did not return'), turnDelayed(turn)])
    assert.equal(errorReply(error), replies.notNow);
});
