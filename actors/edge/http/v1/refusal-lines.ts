/** Reports a refused message of the HTTP API as a mail event. */
import type { ErrorData } from '../../../../runtime/base/errors.ts';
import type { Span } from '../../../../runtime/observe/tracing/span.ts';
import { type Draft, logRefusal } from '../../draft.ts';
import type { ApiContext, Caller } from './api-context.ts';
import { statusOf } from './problem.ts';

/** @param draft undefined if the request could not be parsed */
export function logRefusedRequest(
  context: ApiContext,
  caller: Caller,
  draft: Pick<Draft, 'reversePath' | 'recipients'> | undefined,
  error: ErrorData,
  span: Span | null,
): void {
  const refusal = {
    protocol: 'http',
    isTemporary: error.transient,
    status: statusOf(error),
    reason: error.code,
  } as const;
  logRefusal(context, caller, draft, refusal, span);
}
