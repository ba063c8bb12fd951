/**
 * Gives each recipient of bulk mail a one-click unsubscribe link of its own (RFC 8058).
 *
 * A message that has a List-Unsubscribe field is left alone, because its sender manages the list. An alias, a group or a forward
 * gets no link, because one reader could unsubscribe all the others.
 */
import { sharedOrigin } from '../../base/config/http-listener.ts';
import { headerFields } from '../../mail/header-fields.ts';
import { isBulk } from '../../mail/tracking.ts';
import type { StepContext, TrackedRecipient, TrackedStep } from './tracked-steps.ts';
import { sealingKeySource } from './unsubscribe-keys.ts';
import { sealToken, unsubscribePath, type UnsubscribeClaim } from './unsubscribe-token.ts';

/** RFC 5322 §2.1.1. Only an address far beyond the 254 bytes of RFC 5321 makes a longer line. */
const lineBytesMax = 998;

/** Returns the origin of links in mail, or '' if the cluster has no public URL. */
export const publicOrigin = (setting: StepContext['setting'], ownOrigin: string): string =>
  setting('unsubscribe.url') ||
  setting('auth.publicUrl') ||
  sharedOrigin(ownOrigin, setting('clients.hostname')) ||
  ownOrigin;

/** Returns a function that makes links, or null if the cluster has no public URL. */
export type UnsubscribeLinks = () => Promise<((claim: UnsubscribeClaim) => string) | null>;

export function unsubscribeLinks({ core, clock, random, setting, ownOrigin }: StepContext): UnsubscribeLinks {
  const sealingKey = sealingKeySource(core, clock, random);
  return async () => {
    const origin = publicOrigin(setting, ownOrigin);
    if (origin === '') return null;
    const key = await sealingKey();
    return (claim) => `${origin}${unsubscribePath}${sealToken(key, claim)}`;
  };
}

export function unsubscribeStep(context: StepContext): TrackedStep {
  const { core, setting } = context;
  const links = unsubscribeLinks(context);
  const count = (result: string, by: number): void => core.count('ringpost_unsubscribe_links_total', { result }, by);
  return {
    async ownFields({ message: { envelope, mailId }, tracking: { sender }, bytes }, recipients) {
      const fields = new Map<number, string>();
      if (!isBulk(envelope) || recipients.length === 0 || setting('unsubscribe.addLinks') === 'false') return fields;
      const names = new Set(headerFields(bytes).fields.map(({ name }) => name));
      const linkOf = names.has('list-unsubscribe') ? null : await links();
      if (linkOf === null) {
        count(names.has('list-unsubscribe') ? 'own' : 'noUrl', recipients.length);
        return fields;
      }
      const post = names.has('list-unsubscribe-post') ? '' : 'List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n';
      for (const { index, normalised: address } of recipients.filter(hasOneReader)) {
        const line = `List-Unsubscribe: <${linkOf({ sender, address, mailId, index })}>`;
        if (line.length <= lineBytesMax) fields.set(index, `${line}\r\n${post}`);
      }
      count('added', fields.size);
      return fields;
    },
  };
}

const hasOneReader = ({ mailboxIds, remote, groups, normalised }: TrackedRecipient): boolean =>
  groups === undefined &&
  normalised.includes('@') &&
  mailboxIds.length + remote.length === 1 &&
  remote.every(({ via }) => via === undefined);
