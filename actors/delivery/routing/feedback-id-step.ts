/**
 * Gives bulk mail a Feedback-ID field, by whose parts Google's Postmaster Tools report the spam rate.
 *
 * A message may have only one, so the sender's own is left alone. Recipients can read the field, so it has no addresses, and
 * only the tags that SES reserves for it.
 */
import { firstFieldValue } from '../../mail/header-fields.ts';
import { feedbackTags } from '../../mail/ses-headers.ts';
import { isBulk } from '../../mail/tracking.ts';
import type { StepContext, TrackedStep } from './tracked-steps.ts';

export function feedbackIdStep({ setting }: StepContext): TrackedStep {
  return {
    sharedFields({ message: { envelope }, tracking: { sender, tags }, bytes }) {
      const given = feedbackTags.flatMap((name) => tags?.[name] ?? []);
      const senderId = isBulk(envelope) || given.length > 0 ? setting('queue.feedbackId') : '';
      if (senderId === '' || firstFieldValue(bytes, 'feedback-id') !== null) return '';
      // A submitter without an account, such as `network:192.0.2.7`, is reduced to its kind.
      const account = sender.split(':')[0];
      const parts = given.length > 0 ? [...given, account] : [account, envelope.stream!.toLowerCase()];
      return `Feedback-ID: ${parts.join(':')}:${senderId}\r\n`;
    },
  };
}
