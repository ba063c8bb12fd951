/** The errors of tiering. */
import { type OperationError, refused, tryLater } from '../base/errors.ts';

export const tieringOff = (): OperationError =>
  tryLater('tieringOff', {
    problem: 'Object storage is not used yet, because some nodes run a version that does not support it.',
    fix: 'upgrade all nodes. "ringpost status" shows their versions.',
  });

export const objectReaderMissing = (hash: string): OperationError =>
  tryLater('objectReaderMissing', {
    problem: `Message body ${hash} is in the object store, which this node cannot read yet.`,
    fix: 'try again shortly. If the error persists, check "ringpost objects status".',
  });

export const badTieringCall = (what: string): OperationError =>
  refused('badArgument', `The argument "${what}" is missing or malformed.`);
