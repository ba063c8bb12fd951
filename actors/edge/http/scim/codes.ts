/** The errors of the SCIM API, and the status and `scimType` of each (RFC 7644 §3.12). */
import { type ErrorData, type OperationError, refused, tryLater } from '../../../../runtime/base/errors.ts';

export const badToken = (): OperationError =>
  refused('notAuthenticated', {
    problem: 'The token is missing, invalid, expired or revoked, or its operator is disabled.',
    fix: 'run "ringpost operator token NAME --expires never", and enter the new token at the identity provider.',
  });

export const invalidFilter = (problem: string): OperationError =>
  refused('scimInvalidFilter', { problem, fix: 'send a filter such as userName eq "ann@example.org".' });

export const invalidPath = (problem: string): OperationError =>
  refused('scimInvalidPath', { problem, fix: 'send a path such as name.givenName or emails[type eq "work"].value.' });

export const invalidSyntax = (problem: string): OperationError =>
  refused('scimInvalidSyntax', { problem, fix: 'send a JSON object as RFC 7644 describes it.' });

export const invalidValue = (
  problem: string,
  fix = 'correct the attribute at the identity provider.',
): OperationError => refused('scimInvalidValue', { problem, fix });

export const noTarget = (problem: string): OperationError =>
  refused('scimNoTarget', { problem, fix: 'send a path that names an existing value.' });

export const tooMany = (problem: string, fix: string): OperationError => refused('scimTooMany', { problem, fix });

export const notUnique = (problem: string, fix: string): OperationError => refused('scimNotUnique', { problem, fix });

export const personInDoubt = (address: string, reason: string): OperationError =>
  refused('scimPersonInDoubt', {
    problem: `This user may not be the person who had the mailbox ${address}: the provider has sent ${reason}.`,
    fix: `for the same person, run "ringpost account adopt ${address}", and repeat the request. For a new one, run "ringpost directory retire ${address}". The provider must then create a new user (in Okta: unassign the person, and assign them again).`,
  });

export const noSuchResource = (): OperationError =>
  refused('scimNotFound', { problem: 'No such resource.', fix: 'list /scim/v2/Users or /scim/v2/Groups.' });

export const accountReleased = (): OperationError =>
  refused('scimReleased', {
    problem: 'An operator has made the account of this user a local one, so SCIM cannot change or disable it.',
    fix: 'run "ringpost account adopt ADDRESS", or stop provisioning the user.',
  });

export const wrongMethod = (method: string): OperationError =>
  refused('scimWrongMethod', { problem: `This path does not take ${method}.`, fix: 'see RFC 7644 §3.2.' });

export const notOffered = (): OperationError =>
  refused('scimNotOffered', { problem: '/Bulk and /Me are not supported.', fix: 'use /Users and /Groups.' });

export const resourceBusy = (): OperationError =>
  tryLater('scimBusy', { problem: 'Another request is changing this resource.', fix: 'try again.' });

const replies: Readonly<Record<string, readonly [status: number, scimType?: string]>> = {
  scimInvalidFilter: [400, 'invalidFilter'],
  scimInvalidPath: [400, 'invalidPath'],
  scimInvalidSyntax: [400, 'invalidSyntax'],
  scimInvalidValue: [400, 'invalidValue'],
  scimNoTarget: [400, 'noTarget'],
  scimTooMany: [400, 'tooMany'],
  scimReleased: [400, 'mutability'],
  scimNotUnique: [409, 'uniqueness'],
  scimPersonInDoubt: [409, 'uniqueness'],
  scimNotFound: [404],
  scimWrongMethod: [405],
  scimNotOffered: [501],
  notAuthenticated: [401],
  notAllowed: [403],
  tlsRequired: [403],
  tooSlow: [408],
  requestTooLarge: [413],
  tooManyFailures: [429],
  featureOff: [503],
  internal: [500],
};

/** No other error becomes 404, because a client takes that for a deleted resource. */
export function errorBody({ code, transient, text }: ErrorData): { readonly status: string } & Record<string, unknown> {
  const [status, scimType] = replies[code] ?? (transient ? [503] : [400, 'invalidValue']);
  return { schemas: ['urn:ietf:params:scim:api:messages:2.0:Error'], status: String(status), scimType, detail: text };
}
