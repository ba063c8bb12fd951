/** A small client of the SES API. An SDK would use more CPU than the server, on the same cores. */
import { hash, randomUUID } from 'node:crypto';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { hmac, signingKeyOf } from '../../actors/directory/account/ses-key.ts';
import { systemClock } from '../../runtime/base/clock.ts';

export interface SesKey {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

const region = 'us-east-1';

export class SesClient {
  readonly #port: number;
  readonly #key: SesKey;
  /** With a timeout, the agent closes an idle connection before the server does. */
  readonly #agent = new Agent({ keepAlive: true, timeout: 2_000 });

  constructor(port: number, key: SesKey) {
    this.#port = port;
    this.#key = key;
  }

  /** @throws {Error} with the response if its status is not 200. It does not retry, so that a refusal fails the run. */
  post<Answer>(path: string, input: object): Promise<Answer> {
    const body = JSON.stringify(input);
    const headers = this.#headers(path, body);
    return new Promise<string>((resolve, reject) => {
      const target = { host: '127.0.0.1', port: this.#port, agent: this.#agent };
      const call = request({ ...target, method: 'POST', path, headers }, (response) => {
        const settle = (answer: string): void =>
          response.statusCode === 200
            ? resolve(answer)
            : reject(new Error(`POST ${path}: ${response.statusCode} ${answer}`));
        text(response).then(settle, reject);
      });
      call.once('error', reject).end(body);
    }).then((answer) => JSON.parse(answer) as Answer);
  }

  close(): void {
    this.#agent.destroy();
  }

  #headers(path: string, body: string): Record<string, string> {
    const time = new Date(systemClock.nowMs()).toISOString().replace(/[-:]|\.\d+/g, '');
    const day = time.slice(0, 8);
    const host = `127.0.0.1:${this.#port}`;
    const scope = `${day}/${region}/ses/aws4_request`;
    const canonical = `POST\n${path}\n\nhost:${host}\nx-amz-date:${time}\n\nhost;x-amz-date\n${hash('sha256', body)}`;
    const signed = `AWS4-HMAC-SHA256\n${time}\n${scope}\n${hash('sha256', canonical)}`;
    const signature = hmac(signingKeyOf(this.#key.secretAccessKey, day, region), signed).toString('hex');
    return {
      host,
      'x-amz-date': time,
      'content-type': 'application/json',
      'amz-sdk-invocation-id': randomUUID(),
      authorization: `AWS4-HMAC-SHA256 Credential=${this.#key.accessKeyId}/${scope}, SignedHeaders=host;x-amz-date, Signature=${signature}`,
    };
  }
}
