/** Reports a refused message of the HTTP API as a mail event, with one line for each recipient. */
import type { ErrorData } from '../../../../runtime/base/errors.ts';
import { timeOrderedId } from '../../../../runtime/base/ids.ts';
import type { Span } from '../../../../runtime/observe/tracing/span.ts';
import { withTraceId } from '../../../../runtime/observe/tracing/traceparent.ts';
import type { ApiContext, Caller } from './api-context.ts';
import type { Draft } from './draft.ts';
import { statusOf } from './problem.ts';

/** @param draft undefined if the request could not be parsed */
export function logRefusedRequest(
  { mailEvents, clock, random }: ApiContext,
  { facts, clientAddress }: Caller,
  draft: Pick<Draft, 'reversePath' | 'recipients'> | undefined,
  error: ErrorData,
  span: Span | null,
): void {
  const atMs = clock.nowMs();
  const fields = {
    mailId: timeOrderedId(atMs, random),
    from: draft?.reversePath,
    protocol: 'http',
    phase: 'request',
    client: clientAddress,
    account: facts.address,
    isTemporary: error.transient,
    status: statusOf(error),
    // The text of the error is left out, because it can quote the request.
    reason: error.code,
  };
  for (const to of draft?.recipients ?? [null])
    mailEvents?.({ event: 'refused', atMs, fields: withTraceId({ ...fields, to }, span) });
}
