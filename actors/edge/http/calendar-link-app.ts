/**
 * Serves the secret links of calendars. The path is the only credential, and is checked at each request.
 *
 * Anyone with a link can poll it, so files are kept until their calendar changes. Large ones are built one at a time, which bounds
 * the memory, and small ones do not wait for those.
 */
import { Hono } from 'hono';
import { fallback, OperationError, tryLater } from '../../../runtime/base/errors.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { isFeatureOn } from '../../../runtime/node/feature-check.ts';
import { FairPermits, withPermit } from '../../../runtime/threads/fair-permits.ts';
import { settingsOfCore } from '../../base/live-settings.ts';
import { digest } from '../../mail/fingerprint.ts';
import type { Handle } from '../../user-data/collection-access/home.ts';
import { handleOfLink, linkedBytesMax, linkedTextOf, linkedTitleOf } from '../../user-data/collection-access/links.ts';
import type { RouteContext } from './pages.ts';

type File = Uint8Array<ArrayBuffer>;

const options = { principal: { kind: 'node', id: 'calendar-link' }, timeoutMs: 15_000 } as const;

const smallBytesMax = 2 * 1024 * 1024;
const waitingMax = 1_000;
const tooManyWaiting = (): OperationError => tryLater('busy', 'Too many links of calendars are waiting.');

const headers = {
  'cache-control': 'private, no-cache',
  'content-security-policy': "default-src 'none'; sandbox",
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'x-robots-tag': 'noindex',
};

export function calendarLinkApp({ core, clock, bug }: Pick<RouteContext, 'core' | 'clock' | 'bug'>): Hono {
  const context = { core, clock, options };
  const files = new LruCache<string, { readonly etag: string; readonly file: File | null }>(linkedBytesMax, {
    weigh: ({ file }) => 1_000 + (file?.length ?? 0),
  });
  const builders = [smallBytesMax, linkedBytesMax].map((bytesMax) => ({
    bytesMax,
    permits: new FairPermits(1, waitingMax),
  }));

  /** Returns null if the calendar is too large. */
  async function fileOf(path: string, etag: string, handle: Handle): Promise<File | null> {
    const isBuilt = (): boolean => files.get(path)?.etag === etag;
    for (const { bytesMax, permits } of builders) {
      /** Returns undefined if the file is too large for this builder. */
      const build = async (): Promise<File | null | undefined> => {
        if (isBuilt()) return files.get(path)!.file;

        const text = await linkedTextOf(context, handle, bytesMax).catch(fallback(null, 'calendarTooLarge'));
        if (text === null && bytesMax < linkedBytesMax) return undefined;

        const file = text === null ? null : new TextEncoder().encode(text);
        files.set(path, { etag, file });
        return file;
      };
      const file = await (isBuilt() ? build() : withPermit(permits, handle.owner.accountId, build, tooManyWaiting));
      if (file !== undefined) return file;
    }
    return null;
  }

  return new Hono()
    .onError((error, c) => {
      if (!(error instanceof OperationError)) bug('failed to serve the link of a calendar', error);
      return c.text('The calendar is temporarily unavailable.\n', 503, { ...headers, 'retry-after': '60' });
    })
    .get('*', async (c) => {
      const isOn = (await settingsOfCore(core))('dav.enabled') !== 'false' && (await isFeatureOn(context, '0.3.0'));
      const handle = isOn ? await handleOfLink(context, c.req.path) : null;
      if (handle === null)
        return c.text('This link is not valid. Ask the owner of the calendar for a new one.\n', 404, headers);

      const etag = `"${digest([handle.syncToken, handle.masks, linkedTitleOf(handle)])}"`;
      if (c.req.header('if-none-match')?.includes(etag) === true) return c.body(null, 304, { ...headers, etag });

      const file = await fileOf(c.req.path, etag, handle);
      if (file === null)
        return c.text(
          'This calendar is too large for a link. Ask its owner to move old events to another one.\n',
          507,
          headers,
        );
      return c.body(file, 200, { ...headers, etag, 'content-type': 'text/calendar; charset=utf-8' });
    });
}
