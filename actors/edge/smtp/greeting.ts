/** EHLO and HELO (RFC 5321 §4.1.1.1). Any client name is accepted, because it only goes into Received. */
import { bearerMechanisms } from '../listener/sasl-bearer.ts';
import type { Dialogue, Verb } from './dialogue.ts';
import { type Reply, replies } from './replies.ts';

export const ehloVerb: Verb = {
  needs: 'nothing',
  run(dialogue, argument) {
    if (argument === '') return dialogue.reply(replies.heloArgument);
    dialogue.greet(argument, true);
    dialogue.reply(capabilities(dialogue));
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

function capabilities({ edge, canStartTls, role, takesPasswords }: Dialogue): Reply {
  const isSubmission = role === 'submission';
  const lines = [
    edge.hostname,
    'PIPELINING',
    `SIZE ${edge.limits.messageBytesMax}`,
    '8BITMIME',
    'SMTPUTF8',
    'ENHANCEDSTATUSCODES',
    ...(role === 'mx' ? [] : ['DSN']),
    ...(canStartTls ? ['STARTTLS'] : []),
    // RFC 4954 §4: PLAIN only where it cannot be overheard.
    ...(isSubmission && takesPasswords ? [['AUTH PLAIN LOGIN', ...bearerMechanisms(edge.core)].join(' ')] : []),
    'HELP',
  ];
  return { code: 250, enhanced: '', lines };
}
