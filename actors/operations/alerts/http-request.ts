/** One request to a webhook, Alertmanager or heartbeat URL. The URL is a secret: errors do not contain it, and redirects are not followed. */
import { sendOnce } from '../../../runtime/http/client.ts';
import { notificationFailed } from './codes.ts';

/** Posts `body` as JSON, or sends a GET if it is null. @throws {OperationError} `notificationFailed` unless the status is 2xx */
export type HttpRequest = (url: string, body: object | null, signal: AbortSignal) => Promise<void>;

export const requestUrl: HttpRequest = async (url, body, signal) => {
  const headers = { 'user-agent': 'Ringpost', ...(body === null ? {} : { 'content-type': 'application/json' }) };
  const content = body === null ? { method: 'GET' } : { method: 'POST', body: JSON.stringify(body) };
  const sent = sendOnce({ ...content, url, headers, signal, responseBytesMax: 0 });
  const { status } = await sent.catch(({ code, name }: NodeJS.ErrnoException) => {
    throw notificationFailed(signal.aborted ? 'no answer in time' : `the request failed with ${code ?? name}`);
  });
  if (status < 200 || status >= 300) throw notificationFailed(`the server answered with HTTP status ${status}`);
};
