/** An HTTP proxy on loopback that injects the faults of an object store in front of a real one. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { pause } from '../../../drill/harness/wait.ts';
import { atEnd } from '../../support/process-place.ts';

export type StoreFault = 'none' | 'down' | 'slow' | 'throttling' | 'wrongBytes' | 'expired';

export interface FaultProxy {
  readonly endpoint: string;
  fault: StoreFault;
  /** The Range header of each GET that had one. */
  readonly ranges: string[];
}

const errors: Partial<Record<StoreFault, readonly [number, string]>> = {
  throttling: [503, 'SlowDown'],
  expired: [400, 'ExpiredToken'],
};

export async function startFaultProxy(t: TestContext, upstream: string): Promise<FaultProxy> {
  async function serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const { fault } = proxy;
    const { method, url: path, headers } = incoming;
    if (fault === 'down') return void outgoing.destroy();
    const body = await buffer(incoming);
    const [status, code] = errors[fault] ?? [];
    if (status !== undefined) return void outgoing.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
    if (fault === 'slow') await pause(2_100);
    if (headers.range !== undefined) proxy.ranges.push(headers.range);
    // The Host header is passed on, because it is signed.
    const [response] = (await once(request(upstream, { method, path, headers }).end(body), 'response')) as [
      IncomingMessage,
    ];
    const bytes = await buffer(response);
    const isObject = method === 'GET' && !path?.includes('?') && response.statusCode! < 300;
    if (fault === 'wrongBytes' && isObject) bytes[bytes.length >> 1]! ^= 1;
    outgoing.writeHead(response.statusCode!, response.headers).end(bytes);
  }
  const server = createServer((incoming, outgoing) => void serve(incoming, outgoing).catch(() => outgoing.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  atEnd(t, () => server.close().closeAllConnections());
  const proxy: FaultProxy = {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    fault: 'none',
    ranges: [],
  };
  return proxy;
}
