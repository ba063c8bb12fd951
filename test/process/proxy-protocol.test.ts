/** Each mail listener behind a load balancer that names the client with the PROXY protocol. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Duplex } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { nodeFor, tempDir } from '../support/process-place.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { localHeader, proxyHeader } from '../support/proxy-headers.ts';
import { wording } from '../support/wording.ts';

const balancer = '127.0.0.2';
const stranger = '127.0.0.3';
const closed = '(closed)';
const timeout = 60_000;

/** `places`: sessions that one client may have. POP3 has no key for it. */
const smtp = { greeting: /^220 /, command: 'NOOP', done: /^250 /, unknown: /^5\d\d /, places: 4 };
const imap = { greeting: /^\* OK /, command: 'a NOOP', done: /^a OK/, unknown: /^PROXY BAD /, places: 4 };
const pop3 = { greeting: /^\+OK /, command: 'CAPA', done: /^\+OK/, unknown: /^-ERR /, places: 100 };
const listeners = [
  { key: 'smtp', isTls: false, ...smtp },
  { key: 'submission', isTls: false, ...smtp },
  { key: 'submissions', isTls: true, ...smtp },
  { key: 'imap', isTls: false, ...imap },
  { key: 'imaps', isTls: true, ...imap },
  { key: 'pop3', isTls: false, ...pop3 },
  { key: 'pop3s', isTls: true, ...pop3 },
];

type Listener = (typeof listeners)[number] & { readonly port: number };

const lineOf = (client: string): string => `PROXY TCP4 ${client} 192.0.2.200 4000 25\r\n`;

/** @param first comes before all else; in one packet with the start of a handshake, of which no byte may be lost */
function dial(t: TestContext, { port, isTls }: Listener, localAddress: string, first: string | Buffer) {
  const socket = connect({ host: '127.0.0.1', port, localAddress, noDelay: true });
  t.after(() => socket.destroy());
  if (!isTls) socket.write(first);
  const stream = isTls ? connectTls({ socket: prefixed(socket, first), rejectUnauthorized: false }) : socket;
  const reader = createInterface({ input: stream, crlfDelay: Infinity }).on('error', () => undefined);
  const lines = reader[Symbol.asyncIterator]();
  // A reset, and a handshake that is broken off, are ways to close.
  for (const each of [socket, stream]) each.on('error', () => undefined);
  const read = (): Promise<string> =>
    lines.next().then(
      ({ value }) => value ?? closed,
      () => closed,
    );
  const ask = (line: string): Promise<string> => {
    stream.write(`${line}\r\n`);
    return read();
  };
  return { read, ask };
}

function prefixed(socket: Duplex, first: string | Buffer): Duplex {
  const unsent = [Buffer.from(first)];
  const outer = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _, written) => void socket.write(Buffer.concat([...unsent.splice(0), chunk]), written),
  });
  socket.on('data', (chunk) => outer.push(chunk)).once('close', () => outer.push(null));
  return outer;
}

/** Who a session is taken for shows in whose places it uses up. */
async function believesBalancer(t: TestContext, listener: Listener, client: string): Promise<void> {
  const through = (line: string | Buffer) => dial(t, listener, balancer, line);
  for (let place = 0; place < listener.places; place++)
    assert.match(await through(place % 2 === 0 ? lineOf(client) : proxyHeader(client)).read(), listener.greeting);
  assert.match(await through(lineOf(client)).read(), wording.connectionLimit);
  for (const line of ['PROXY TCP6 2001:db8::7 2001:db8::1 4000 25\r\n', 'PROXY UNKNOWN\r\n', localHeader]) {
    const other = through(line);
    assert.match(await other.read(), listener.greeting, String(line));
    assert.match(await other.ask(listener.command), listener.done, String(line));
  }
}

async function doubtsStranger(t: TestContext, listener: Listener): Promise<void> {
  const line = lineOf('198.51.100.1');
  const direct = dial(t, listener, stranger, '');
  assert.match(await direct.read(), listener.greeting);
  assert.match(await direct.ask(line.trimEnd()), listener.unknown);
  if (listener.isTls) assert.equal(await dial(t, listener, stranger, line).read(), closed);
}

async function endsAtGarbage(t: TestContext, listener: Listener): Promise<void> {
  const versionThree = '\r\n\r\n\0\r\nQUIT\n\x31\x11\0\0';
  for (const garbage of ['hello\r\n', lineOf('nobody'), 'x'.repeat(5_000), versionThree]) {
    const client = dial(t, listener, balancer, garbage);
    assert.equal(await client.read(), closed, garbage.slice(0, 20));
  }
}

void test('PROXY protocol', async (t) => {
  const configured: Listener[] = [];
  for (const listener of listeners) configured.push({ ...listener, port: await steadyPort() });
  const dataDir = join(tempDir(t), 'node');
  const toml = ({ key, port }: Listener): string =>
    `${key}.listen = [{ address = "127.0.0.1:${port}", proxyProtocol = true, trusted = ["${balancer}"] }]\n`;
  const set = ({ key, port }: Listener): string =>
    `${key}.listen=[{"address":"127.0.0.1:${port}","proxyProtocol":true,"trusted":["::ffff:${balancer}"]}]`;
  // Every node of a test is told these two in ways that override the file.
  const bySet = configured.filter(({ key }) => key === 'smtp' || key === 'imap');
  mkdirSync(dataDir, { mode: 0o700 });
  writeFileSync(join(dataDir, 'ringpost.toml'), configured.map(toml).join(''));
  const limits = bySet.map(({ key, places }) => `${key}.connectionsPerClientMax=${places}`);
  // The clients are looked up in reverse DNS, which must not leave the machine.
  const noDns = `dns.servers=127.0.0.1:${await steadyPort()}`;
  await nodeFor(t, { dataDir, sets: [...bySet.map(set), ...limits, 'smtp.threads=1', noDns] });

  for (const [i, listener] of configured.entries()) {
    await t.test(`${listener.key}: garbage from the balancer ends the connection`, { timeout }, (step) =>
      endsAtGarbage(step, listener),
    );
    await t.test(`${listener.key}: the balancer says who the client is`, { timeout }, (step) =>
      believesBalancer(step, listener, `192.0.2.${i + 1}`),
    );
    await t.test(`${listener.key}: others are served, and not believed`, { timeout }, (step) =>
      doubtsStranger(step, listener),
    );
  }
});
