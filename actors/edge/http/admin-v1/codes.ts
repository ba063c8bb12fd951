/** The errors of the remote admin API itself. */
import { type OperationError, refused, tryLater } from '../../../../runtime/base/errors.ts';

export const badToken = (): OperationError =>
  refused('notAuthenticated', {
    problem: 'The operator token is missing, invalid, expired or revoked, or its operator is disabled.',
    fix: 'create a token with "ringpost operator token NAME" on a node. Put it in RINGPOST_TOKEN, or send it as "Authorization: Bearer TOKEN".',
  });

export const tooManyBadTokens = (): OperationError =>
  refused('tooManyFailures', {
    problem: 'Too many requests with an invalid token came from this address.',
    fix: 'use a valid token from "ringpost operator token NAME". It is accepted at once.',
  });

/** Replaces the real error, which can name nodes and shards, because the client is not authenticated. */
export const accessUnavailable = (cause: unknown): OperationError =>
  tryLater(
    'accessUnavailable',
    {
      problem: 'The node cannot check credentials now. Remote access needs a quorum of the cluster.',
      fix: 'try again, or run the command on a node without --url.',
    },
    cause,
  );

export const noSuchAdminRoute = (): OperationError =>
  refused('noSuchRoute', {
    problem: 'No such endpoint. The admin API takes POST /admin/v1/ENDPOINT.',
    fix: 'see GET /admin/v1/openapi.json for the list of endpoints.',
  });
