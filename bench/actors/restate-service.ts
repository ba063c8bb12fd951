/** The workflow of the `actors` scenario for Restate's SDK, and its callers. The SDK is loaded from the directory of the server. */
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { createServer } from 'node:http2';
import { createRequire } from 'node:module';
import { json } from 'node:stream/consumers';
import { serveRuns } from './workflow-runs.ts';

export interface RestateServiceOptions {
  /** Holds `node_modules`. */
  readonly directory: string;
  readonly port: number;
  readonly ingressUrl: string;
  readonly adminUrl: string;
}

interface Context {
  run(name: string, action: () => number): Promise<number>;
}

interface Sdk {
  workflow(definition: object): object;
  createEndpointHandler(options: object): Parameters<typeof createServer>[1];
}

const { directory, port, ingressUrl, adminUrl } = JSON.parse(process.argv[2] ?? '') as RestateServiceOptions;
process.env['RESTATE_LOGGING'] = 'ERROR';
const sdk = createRequire(`${directory}/`)('@restatedev/restate-sdk') as Sdk;
const agent = new Agent({ keepAlive: true });

function post(url: string, body: unknown): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const sent = request(url, { method: 'POST', agent, headers: { 'content-type': 'application/json' } }, (reply) => {
      const isOk = reply.statusCode! < 300;
      json(reply).then((answer) => (isOk ? resolve(answer) : reject(new Error(JSON.stringify(answer)))), reject);
    });
    sent.on('error', reject).end(JSON.stringify(body));
  });
}

async function run(context: Context, steps: number): Promise<number> {
  let count = 0;
  for (let step = 0; step < steps; step++) count = await context.run('add', () => count + 1);
  return count;
}

const handler = sdk.createEndpointHandler({ services: [sdk.workflow({ name: 'count', handlers: { run } })] });
await once(createServer({}, handler).listen(port, '127.0.0.1'), 'listening');
await post(`${adminUrl}/deployments`, { uri: `http://127.0.0.1:${port}` });
serveRuns((id, steps) => post(`${ingressUrl}/count/${id}/run`, steps));
