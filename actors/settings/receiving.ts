/** Settings for mail that arrives, and for logins. */
import { OperationError } from '../../runtime/base/errors.ts';
import { parseDomain } from '../mail/address.ts';
import { permission, type Setting } from './setting.ts';
import { choice, count, separator, type SettingKind, size } from './setting-kinds.ts';

const lineEndChoice = choice('normalise', 'refuse');
const bareLineEnds: SettingKind = {
  ...lineEndChoice,
  canonical: (text) => lineEndChoice.canonical(text.replace(/^normalize$/i, 'normalise')),
};

/** Stored as '' when there is none. */
const domainOrNone: SettingKind = {
  what: 'a domain name, such as example.org, or none',
  canonical(text) {
    if (/^(?:none)?$/i.test(text)) return '';
    try {
      return parseDomain(text.replace(/^@/, ''));
    } catch (error) {
      if (error instanceof OperationError) return null;
      throw error;
    }
  },
};

export const receiving: Readonly<Record<string, Setting>> = {
  'mailbox.quotaBytes': {
    is: size('a size, such as 500MB or 10GB, or none', 0, Number.MAX_SAFE_INTEGER),
    byDefault: '0',
    does: 'Quota of mailboxes that are made from now on; 0: none. A full mailbox refuses new mail at RCPT with 452.',
    permission,
  },
  'smtp.recipientsMax': {
    is: count(100, 1000),
    byDefault: '1000',
    does: 'Recipients of one mail. RFC 5321 §4.5.3.1.8 asks for 100 at least; one costs about 500 bytes until the commit.',
    permission,
  },
  'smtp.hopsMax': {
    is: count(30, 1000),
    byDefault: '100',
    does: 'Received lines at which a mail is taken to loop and refused with 554 5.4.6. RFC 5321 §6.3 advises 100.',
    permission,
  },
  'smtp.detailSeparator': {
    is: separator,
    byDefault: '+',
    does: 'What begins the detail of ann+lists@… in domains that are made from now on; none switches it off.',
    permission,
  },
  'smtp.bareLineEnds': {
    is: bareLineEnds,
    byDefault: 'normalise',
    does: 'Handling of a bare CR or LF in DATA: normalise converts it to CRLF, refuse answers 554 5.6.0. It never ends DATA.',
    permission,
  },
  'smtp.overQuotaIsPermanent': {
    is: choice('true', 'false'),
    byDefault: 'false',
    does: 'true: a full mailbox answers RCPT with 552, so the message bounces at once. false: with 452, so the sender retries.',
    permission,
  },
  'auth.defaultDomain': {
    is: domainOrNone,
    byDefault: '',
    does: 'Domain added to a login name without one, for SMTP, IMAP, POP3 and HTTP. none: logins need the full address.',
    permission,
  },
};
