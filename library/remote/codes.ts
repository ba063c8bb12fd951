/** The errors of calls from a process that is not a member. None contains a token. */
import { type OperationError, refused, tryLater } from '../../runtime/base/errors.ts';

export const badToken = (problem: string): OperationError =>
  refused('badClientToken', {
    problem: `Invalid client token: ${problem}.`,
    fix: 'create one with "openssl rand -hex 32", and pass it to connect and in clients.tokens of startNode.',
  });

export const badTokenLimits = (problem: string): OperationError =>
  refused('badClientToken', {
    problem: `Invalid entry of clients.tokens: ${problem}.`,
    fix: "list each token once, as a string or like { token, kinds: ['order'], readOnly: true }.",
  });

export const notAllowed = (what: string): OperationError =>
  refused('clientNotAllowed', {
    problem: `The client token does not allow ${what}. Nothing was changed.`,
    fix: 'use another token, or change its entry in clients.tokens of startNode.',
  });

export const tokenRefused = (reasons: string): OperationError =>
  refused('clientTokenRefused', {
    problem: `No node accepted the token (${reasons}).`,
    fix: 'use a token from clients.tokens of startNode, and the addresses from clients.listen.',
  });

export const noNodeReached = (reasons: string): OperationError =>
  tryLater('notReached', {
    problem: `No node answered in time (${reasons}). Nothing was changed.`,
    fix: 'check that the nodes run, and that the client has the addresses from their option clients.listen.',
  });

/** `actorErrorOf` adds the fix. */
export const answerLost = (lastProblem: string): OperationError =>
  tryLater(
    'outcomeUnknown',
    `The command was sent but not confirmed, so it may or may not have taken effect. ${lastProblem}`.trim(),
  );

export const clientsBusy = (): OperationError =>
  tryLater('busy', {
    problem: 'The node has too many calls from clients. Nothing was changed.',
    fix: 'try again in a moment.',
  });

export const clientClosed = (): OperationError =>
  tryLater('clientClosed', { problem: 'The client is closed. Nothing was changed.', fix: 'call connect again.' });
