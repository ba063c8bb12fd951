/** Settings for mail that arrives, and for logins. */
import { permission, type Setting } from './setting.ts';
import { count, separator, size } from './setting-kinds.ts';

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
};
