/** The spans of a traced message in the courier: its wait in the queue, and each delivery attempt. */
import { tracer } from '../../../runtime/observe/tracing/tracer.ts';
import type { AttemptResult, Job, RecipientResult } from '../delivery-domain/protocol.ts';

/** The worst outcome among the recipients describes the attempt. */
const worstFirst: readonly RecipientResult['outcome'][] = ['inDoubt', 'failed', 'deferred', 'delivered'];

/** Call it when the attempt ends. The text of a reply is left out, because it may quote the message. */
export function recordAttemptSpans(domain: string, job: Job, result: AttemptResult): void {
  const { traceparent } = job.envelope;
  if (traceparent === undefined) return;
  const [worst] = worstFirst.flatMap((outcome) => result.recipients.filter((each) => each.outcome === outcome));
  // The message went back to the queue without an attempt.
  if (worst === undefined) return;
  const startMs = tracer.nowMs() - result.tookMs;
  const ofMessage = { 'messaging.message.id': job.mailId, 'messaging.destination.name': domain };
  if (job.attempts === 0) {
    tracer.follow(traceparent, 'queue wait', { startMs: job.enqueuedMs, attributes: ofMessage })?.end(null, startMs);
  }
  const attributes = {
    ...ofMessage,
    'network.protocol.name': 'smtp',
    'server.address': result.mx || undefined,
    'network.peer.address': result.ip ?? undefined,
    'smtp.response.code': worst.code || undefined,
    'smtp.response.enhanced_code': worst.enhanced || undefined,
    'ringpost.attempt': job.attempts + 1,
    'ringpost.outcome': worst.outcome,
    'ringpost.recipients': result.recipients.length,
    'ringpost.recipients.delivered': result.recipients.filter(({ outcome }) => outcome === 'delivered').length,
    'ringpost.tls.policy': result.tls.policy || undefined,
    'ringpost.tls.outcome': result.tls.outcome || undefined,
  };
  const span = tracer.follow(traceparent, 'SMTP deliver', { kind: 'client', startMs, attributes });
  span?.end(worst.outcome === 'delivered' ? null : worst.outcome);
}
