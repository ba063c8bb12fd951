/**
 * The methods of the capability `urn:ringpost:webmail`. They serve Ringpost's own pages, so the session does not advertise them.
 * With the webmail off they are refused, but a request may still name the capability: an open page can then finish sending.
 */
import { capability, JmapError, type Method, type MethodTable } from '../call.ts';
import { originMethods } from './origin-methods.ts';
import { settingsOf } from './settings.ts';

const whileEnabled = (run: Method['run']): Method => ({
  capability: capability.webmail,
  async run(call, args) {
    if ((await settingsOf(call))('webmail.enabled') === 'false')
      throw new JmapError('forbidden', 'The webmail is turned off. Ask your administrator, or use a mail client.');
    return await run(call, args);
  },
});

export const webmailMethods: MethodTable = Object.fromEntries(
  Object.entries({ ...originMethods }).map(([name, { run }]) => [name, whileEnabled(run)]),
);
