/** The errors for invalid addresses and messages. The texts are ASCII, so they can be used in SMTP replies. */
import { type OperationError, refused } from '../../runtime/base/errors.ts';

/** RFC 3463 X.1.3, SMTP 501 or 553: what was given is no address. */
export const badAddress = (what: string): OperationError => refused('badAddress', `Invalid address: ${what}.`);

/** RFC 5321 §4.5.3.1: SMTP 553. */
export const addressTooLong = (): OperationError =>
  refused(
    'addressTooLong',
    'The address is too long: the limit is 64 bytes for the local part and 255 for the domain.',
  );

/** As `addressTooLong`, for an address that this cluster does not host. */
export const pathTooLong = (bytesMax: number): OperationError =>
  refused('addressTooLong', `The address is longer than the limit of ${bytesMax} bytes.`);

/** RFC 5321 §4.1.3: SMTP 553. We are reached by name only. */
export const addressLiteral = (): OperationError =>
  refused('addressLiteral', { problem: 'Address literals are not accepted.', fix: 'use a domain name.' });

/** `x%y@local`, `y!x@local` and `@a,@b:x@c` ask for relaying (RFC 5321 §3.6.1): SMTP 553, RFC 3463 X.1.3. */
export const addressRoute = (): OperationError =>
  refused('addressRoute', 'Source routes in addresses (%, ! and @host:) are not accepted.');

/** SMTP 552, RFC 3463 X.3.4. */
export const headerTooLarge = (bytesMax: number, fieldsMax: number): OperationError =>
  refused('headerTooLarge', {
    problem: `The header is larger than ${bytesMax / 1024} KiB or has more than ${fieldsMax} fields.`,
    fix: 'remove or shorten header fields.',
  });

/** RFC 5322 §2.2: SMTP 554, RFC 3463 X.6.0. */
export const notAField = (line: number): OperationError =>
  refused('notAField', {
    problem: `Line ${line} of the header is not a valid field.`,
    fix: 'start each field with a name and a colon, and end the header with an empty line.',
  });

/** RFC 5322 §3.6: SMTP 554, RFC 3463 X.6.0. */
export const duplicateField = (name: string): OperationError =>
  refused('duplicateField', {
    problem: `The header has more than one ${name} field, which RFC 5322 3.6 forbids.`,
    fix: 'merge them or remove all but one.',
  });

/** RFC 5322 §2.1: what ends the header is missing. */
export const notAMail = (): OperationError =>
  refused('notAMail', {
    problem: 'The message has no empty line after its header.',
    fix: 'send a message in RFC 5322 format.',
  });
