/** The methods of RFC 8620 and 8621, and the quota. Other features add theirs with `jmapMethods` in their descriptors. */
import { blobMethods } from './blobs.ts';
import { capability, type MethodTable } from './call.ts';
import { emailChangeMethods } from './mail/email-changes.ts';
import { emailCreateMethods } from './mail/email-create.ts';
import { emailGetMethods } from './mail/email-get.ts';
import { emailQueryMethods } from './mail/email-query.ts';
import { emailSetMethods } from './mail/email-set.ts';
import { mailboxMethods } from './mail/mailbox.ts';
import { sendingMethods } from './sending/methods.ts';

export const mailMethods: MethodTable = {
  'Core/echo': { capability: capability.core, run: (_call, args) => Promise.resolve(args) },
  ...blobMethods,
  ...mailboxMethods,
  ...emailGetMethods,
  ...emailChangeMethods,
  ...emailQueryMethods,
  ...emailSetMethods,
  ...emailCreateMethods,
  ...sendingMethods,
};
