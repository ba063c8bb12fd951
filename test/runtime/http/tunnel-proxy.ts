/** A CONNECT proxy on loopback. Whatever host is requested, it connects to 127.0.0.1. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import type { TestContext } from 'node:test';

export async function listen(t: TestContext, server: Server): Promise<number> {
  server.on('connection', (socket) => t.after(() => socket.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  return (server.address() as AddressInfo).port;
}

export async function tunnelProxy(
  t: TestContext,
  server: Server = createServer(),
): Promise<{ url: string; hosts: string[] }> {
  const hosts: string[] = [];
  server.on('connect', ({ url, headers }, socket) => {
    const { hostname, port } = new URL(`tcp://${url}`);
    hosts.push(hostname);
    const login = atob(headers['proxy-authorization']?.slice('Basic '.length) ?? '');
    if (login !== 'ann:hunter2@') return void socket.end(`HTTP/1.1 407 Wrong login ${login}\r\n\r\n`);
    if (hostname.startsWith('[')) return void socket.end('HTTP/1.1 503 No IPv6\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(Number(port), '127.0.0.1'), socket, () => socket.destroy());
  });
  return { url: `http://ann:hunter2%40@127.0.0.1:${await listen(t, server)}`, hosts };
}
