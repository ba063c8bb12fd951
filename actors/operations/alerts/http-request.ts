/** One request to a webhook, Alertmanager or heartbeat URL. The URL is a secret: errors do not contain it, and redirects are not followed. */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { notificationFailed } from './codes.ts';

/** Posts `body` as JSON, or sends a GET if it is null. @throws {OperationError} `notificationFailed` unless the status is 2xx */
export type HttpRequest = (url: string, body: object | null, signal: AbortSignal) => Promise<void>;

export const requestUrl: HttpRequest = (url, body, signal) =>
  new Promise<void>((resolve, reject) => {
    const send = url.startsWith('https:') ? httpsRequest : httpRequest;
    const headers = { 'user-agent': 'Ringpost', ...(body === null ? {} : { 'content-type': 'application/json' }) };
    // Node turns the user part of the URL into basic authentication.
    const request = send(url, { method: body === null ? 'GET' : 'POST', headers, signal, agent: false }, (response) => {
      const status = response.statusCode ?? 0;
      response.destroy();
      if (status >= 200 && status < 300) resolve();
      else reject(notificationFailed(`the server answered with HTTP status ${status}`));
    });
    request.on('error', (error: NodeJS.ErrnoException) => {
      reject(
        notificationFailed(
          signal.aborted ? 'no answer in time' : `the request failed with ${error.code ?? error.name}`,
        ),
      );
    });
    request.end(body === null ? undefined : JSON.stringify(body));
  });
