/** Ends the sessions of accounts when the webmail is turned off. One counter does that for all, and checking it costs no query. */
import { fallback } from '../../runtime/base/errors.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import { clusterSettings, noWebmailClosure, type WebmailClosure, webmailClosureTopic } from './settings/protocol.ts';

const options = { principal: { kind: 'node', id: 'sign-in' }, timeoutMs: 15_000 } as const;

/** Null until the topic has published. */
const published = new WeakMap<CoreApi, WebmailClosure | null>();

export async function lastWebmailClosure(core: CoreApi): Promise<WebmailClosure> {
  if (!published.has(core)) {
    published.set(core, null);
    core.subscribe(webmailClosureTopic, (closure) => void published.set(core, closure as WebmailClosure));
  }

  const read = () => core.query(clusterSettings, { kind: 'webmailClosure' }, options);
  return published.get(core) ?? (await read().catch(fallback(noWebmailClosure, 'unknownCommand')));
}

export async function hasEndedWithWebmail(
  core: CoreApi,
  session: { readonly createdMs: number; readonly webmailClosures?: number },
): Promise<boolean> {
  const { count, atMs } = await lastWebmailClosure(core);
  return session.webmailClosures === undefined ? session.createdMs < atMs : session.webmailClosures < count;
}
