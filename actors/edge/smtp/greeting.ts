/** EHLO and HELO (RFC 5321 §4.1.1.1). Any client name is accepted, because it only goes into Received. */
import { bearerMechanisms } from '../listener/sasl-bearer.ts';
import type { Dialogue, Verb } from './dialogue.ts';
import { replyWhenSettled } from './later-reply.ts';
import { type Reply, replies } from './replies.ts';
import { isPickup } from './client.ts';
import { messageBytesMaxOf } from './limits.ts';

export const ehloVerb: Verb = {
  needs: 'nothing',
  run(dialogue, argument) {
    if (argument === '') return dialogue.reply(replies.heloArgument);
    dialogue.greet(argument, true);
    const { requireTls } = dialogue.edge;
    if (dialogue.tls === null || requireTls.isKnownOn) return dialogue.reply(capabilities(dialogue));
    // A client that does not see REQUIRETLS bounces its message, so the reply waits for the check.
    const checked = requireTls.isOn().then(() => capabilities(dialogue));
    replyWhenSettled(dialogue, 'EHLO', checked);
  },
};

export const heloVerb: Verb = {
  needs: 'nothing',
  run(dialogue, argument) {
    if (argument === '') return dialogue.reply(replies.heloArgument);
    dialogue.greet(argument, false);
    dialogue.reply({ code: 250, enhanced: '', lines: [dialogue.edge.hostname] });
  },
};

/** RFC 5321 §3.1. Without an enhanced code (RFC 2034 §4). */
export function greeting(hostname: string): Reply {
  return { code: 220, enhanced: '', lines: [`${hostname} ESMTP Ringpost`] };
}

function capabilities({ edge, client, canStartTls, role, takesPasswords, tls }: Dialogue): Reply {
  const isSubmission = role === 'submission';
  const lines = [
    edge.hostname,
    'PIPELINING',
    // RFC 1870 §4: without a number, it says nothing about the limit.
    edge.settings.sizeLimit === null ? 'SIZE' : `SIZE ${messageBytesMaxOf(edge, isPickup(client))}`,
    '8BITMIME',
    'SMTPUTF8',
    'CHUNKING',
    'ENHANCEDSTATUSCODES',
    ...(role === 'mx' ? [] : ['DSN']),
    ...(canStartTls ? ['STARTTLS'] : []),
    ...(tls !== null && edge.requireTls.isKnownOn ? ['REQUIRETLS'] : []),
    // RFC 4954 §4: PLAIN only where it cannot be overheard.
    ...(isSubmission && takesPasswords ? [['AUTH PLAIN LOGIN', ...bearerMechanisms(edge.core)].join(' ')] : []),
    'HELP',
  ];
  return { code: 250, enhanced: '', lines };
}
