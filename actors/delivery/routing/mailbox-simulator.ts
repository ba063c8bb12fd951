/**
 * The mailbox simulator: recipients at the test domain of Amazon SES get a fixed outcome, and no copy of the message.
 *
 * The outcomes are committed with the message like any other, so they reach webhooks. They are marked as simulated, so they
 * suppress no address and do not count towards the sender's rates.
 */
import type { OutcomeDetail } from '../../tracking/event-log/protocol.ts';
import type { LeftOut, TrackedRecipient, TrackedStep } from './tracked-steps.ts';

const domain = 'simulator.amazonses.com';

const delivered: OutcomeDetail = {
  type: 'delivered',
  code: 250,
  enhanced: '2.6.0',
  text: 'Message received',
  mx: domain,
};
const bounced: OutcomeDetail = {
  type: 'bounced',
  class: 'hard',
  reason: 'unknownUser',
  code: 550,
  enhanced: '5.1.1',
  text: 'user unknown',
  mx: domain,
};

/** By local part. Any other mailbox does not exist, so it bounces. */
const scenarios: ReadonlyMap<string, readonly OutcomeDetail[]> = new Map<string, readonly OutcomeDetail[]>([
  ['success', [delivered]],
  ['ooto', [delivered]],
  ['complaint', [delivered, { type: 'complained', reason: 'abuse', isLate: true }]],
  ['suppressionlist', [{ type: 'suppressed', reason: 'bounce', scope: 'global' }]],
]);

function simulate({ index, normalised }: TrackedRecipient): LeftOut[] {
  if (!normalised.endsWith(`@${domain}`)) return [];
  // A label, as in bounce+signup@, lets a test tell its messages apart.
  const outcomes = scenarios.get(normalised.split(/[+@]/, 1)[0]!.toLowerCase()) ?? [bounced];
  return [{ index, outcomes: outcomes.map((outcome) => ({ ...outcome, isSimulated: true })) }];
}

export const mailboxSimulator = (): TrackedStep => ({
  screen: (_mail, recipients) => Promise.resolve(recipients.flatMap(simulate)),
});
