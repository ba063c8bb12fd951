/** Serves the webmail: its page at every path below `/mail`, and the empty frame in which it shows a message. */
import { Hono } from 'hono';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { documentOf, headersWith, pagePolicy } from './web-app.ts';

const pageHeaders = headersWith({
  ...pagePolicy,
  'img-src': "'self' blob: data:",
  'frame-src': "'self'",
  'manifest-src': "'self'",
  'worker-src': "'self'",
  'trusted-types': 'dompurify service-worker',
});

const frameHeaders = (allowsRemote: boolean) => ({
  ...headersWith({
    'default-src': "'none'",
    'style-src': "'unsafe-inline'",
    'img-src': allowsRemote ? 'blob: data: https: http:' : 'blob: data:',
    'form-action': "'none'",
    'base-uri': "'none'",
    'frame-ancestors': "'self'",
    sandbox: 'allow-same-origin allow-popups allow-popups-to-escape-sandbox allow-modals',
  }),
  'referrer-policy': 'no-referrer',
  'x-dns-prefetch-control': 'off',
  'cache-control': 'max-age=3600, stale-while-revalidate=604800',
});

const frame = '<!doctype html><html><head><meta charset="utf-8"><base target="_blank"></head><body></body></html>';

export function webmailApp(_core: CoreApi): Hono {
  return new Hono()
    .get('/mail/frame', (c) => c.html(frame, 200, frameHeaders(c.req.query('remote') === '1')))
    .get('/mail/*', (c) =>
      c.html(documentOf('mail', '<link rel="stylesheet" href="/web/mail/styles.css">'), 200, pageHeaders),
    );
}
