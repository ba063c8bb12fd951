/** The script, the style sheet and the service worker of the webmail. They are built at the first request, and kept in memory. */
import { onFirstUse } from '../on-first-use.ts';
import { type Asset, assetOf, readScript, readStyles } from './assets.ts';
import { bundle } from './bundle.ts';

export const versionedPath = (name: string, { version }: Asset): string => `/web/${version}/${name}`;

export const webmailFiles = onFirstUse(async () => {
  const [app, worker] = [await bundle('mail/main', readScript), await bundle('mail/service-worker', readScript)];
  const sheets = [await readStyles('styles/', 'base.css'), await readStyles('mail/styles/', 'app.css')];
  const rest = await assetOf('js', app.rest);
  return {
    'mail.js': await assetOf('js', app.start(versionedPath('mail-rest.js', rest))),
    'mail-rest.js': rest,
    'mail.css': await assetOf('css', sheets.join('\n').replaceAll(/^ *\/\*[^]*?\*\/|^ +/gm, '')),
    'service-worker.js': await assetOf('js', worker.start(null)),
  };
});
