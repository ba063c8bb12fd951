/** The table of all JMAP methods. */
import { blobMethods } from './blobs.ts';
import { capability, type MethodTable } from './call.ts';
import { emailChangeMethods } from './mail/email-changes.ts';
import { emailCreateMethods } from './mail/email-create.ts';
import { emailGetMethods } from './mail/email-get.ts';
import { emailQueryMethods } from './mail/email-query.ts';
import { emailSetMethods } from './mail/email-set.ts';
import { mailboxMethods } from './mail/mailbox.ts';
import { pushMethods } from './push/subscription.ts';
import { sendingMethods } from './sending/methods.ts';
import { webmailMethods } from './webmail/methods.ts';

export const methods: MethodTable = {
  'Core/echo': { capability: capability.core, run: (_call, args) => Promise.resolve(args) },
  ...blobMethods,
  ...pushMethods,
  ...mailboxMethods,
  ...emailGetMethods,
  ...emailChangeMethods,
  ...emailQueryMethods,
  ...emailSetMethods,
  ...emailCreateMethods,
  ...sendingMethods,
  ...webmailMethods,
};
