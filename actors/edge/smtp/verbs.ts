/** The table of SMTP commands. To add one, add a row and a file. Short commands are implemented here. */
import { clusterPort } from '../../../runtime/node/cluster-port.ts';
import { authVerb } from './auth.ts';
import { bdatVerb, dataVerb } from './data.ts';
import type { Verb } from './dialogue.ts';
import { ehloVerb, heloVerb } from './greeting.ts';
import { replyWhenSettled } from './later-reply.ts';
import { callVerb, listVerb, ownerVerb, queueVerb, routeVerb, userVerb } from './local/verbs.ts';
import { mailVerb } from './mail.ts';
import { rcptVerb } from './rcpt.ts';
import { type Reply, replies } from './replies.ts';
import { twinPrefix } from './twin-question.ts';

/** RFC 5321 §4.1.1.9: the argument of NOOP is ignored, unless it comes from a copy of this node (`twin-question.ts`). */
const noopVerb: Verb = {
  needs: 'nothing',
  run(dialogue, argument) {
    if (!argument.startsWith(twinPrefix)) return dialogue.reply(replies.ok);
    const answer = clusterPort.answerTwin.call(dialogue.edge.core, argument.slice(twinPrefix.length));
    replyWhenSettled(
      dialogue,
      'NOOP',
      answer.then((text) => (text === null ? replies.ok : { ...replies.ok, lines: [text] })),
    );
  },
};

/** RFC 5321 §4.1.1.5 */
const rsetVerb: Verb = {
  needs: 'nothing',
  run(dialogue, argument) {
    if (argument !== '') return dialogue.reply(replies.noArguments);
    dialogue.transaction = null;
    dialogue.reply(replies.ok);
  },
};

/** RFC 5321 §4.1.1.10 */
const quitVerb: Verb = {
  needs: 'nothing',
  run(dialogue, argument) {
    if (argument !== '') return dialogue.reply(replies.noArguments);
    dialogue.reply(replies.bye);
    dialogue.close();
  },
};

/** RFC 5321 §3.5.3, §7.3: VRFY does not reveal whether an address exists. Senders learn that from RCPT. */
const vrfyVerb: Verb = {
  needs: 'nothing',
  run: (dialogue, argument) => dialogue.reply(argument === '' ? replies.vrfySyntax : replies.cannotVerify),
};

/** RFC 3207 §4 */
const startTlsVerb: Verb = {
  needs: 'nothing',
  run(dialogue, argument) {
    if (argument !== '') return dialogue.reply(replies.noArguments);
    if (dialogue.tls !== null) return dialogue.reply(replies.tlsActive);
    if (!dialogue.canStartTls) return dialogue.reply(replies.tlsNotAvailable);
    dialogue.startTls();
  },
};

const helpVerb: Verb = { needs: 'nothing', run: (dialogue) => dialogue.reply(helpReply) };

const refusing = (reply: Reply): Verb => ({ needs: 'nothing', run: (dialogue) => dialogue.reply(reply) });

export const verbs: ReadonlyMap<string, Verb> = new Map<string, Verb>([
  ['EHLO', ehloVerb],
  ['HELO', heloVerb],
  ['STARTTLS', startTlsVerb],
  ['AUTH', authVerb],
  ['MAIL', mailVerb],
  ['RCPT', rcptVerb],
  ['DATA', dataVerb],
  ['BDAT', bdatVerb],
  ['RSET', rsetVerb],
  ['NOOP', noopVerb],
  ['VRFY', vrfyVerb],
  ['HELP', helpVerb],
  ['QUIT', quitVerb],
  ['XUSER', userVerb],
  ['XQUEUE', queueVerb],
  ['XLIST', listVerb],
  ['XROUTE', routeVerb],
  ['XOWNER', ownerVerb],
  ['XCALL', callVerb],
  // Recognised but not implemented, so the reply is 502 and not 500 (RFC 5321 §4.2.4).
  ['EXPN', refusing(replies.notImplemented)],
  ['ETRN', refusing(replies.notImplemented)],
  ['TURN', refusing(replies.notImplemented)],
]);

const helpReply: Reply = {
  code: 214,
  enhanced: '2.0.0',
  lines: [
    'Ringpost accepts mail for its local domains. Commands:',
    'EHLO HELO STARTTLS MAIL RCPT DATA BDAT RSET NOOP VRFY HELP QUIT',
  ],
};
