/** Copies from a real Dovecot that takes only XOAUTH2, with the manual's token scripts and a mock token service. Needs root. */
// Tier: long
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync, verify } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { nodeProgram } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { programPath, RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { findTool, requiresTool } from '../../drill/harness/tools.ts';
import { writeCertificate } from '../support/process-certificate.ts';
import { startDovecot, writeFolder } from './dovecot.ts';

const manual = readFileSync(new URL('../../docs/setup/hosted-mail.md', import.meta.url), 'utf8');
const [ann, bob, cy] = ['ann@example.org', 'bob@example.org', 'cy@example.org'];
const secret = 'a~b+c&d=e';

/** Writes the scripts and their credentials to `root`. Like a cache, the service returns an expired token once more. */
async function startTokenService(t: TestContext, root: string) {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const state = { valid: new Map<string, string>(), stale: [] as string[], issued: 0, rejected: 0, requests: 0 };
  const userOf = (path: string, form: Record<string, string>): string | null => {
    if (path === '/tenant/oauth2/v2.0/token') {
      const given = [form['grant_type'], form['client_id'], form['client_secret'], form['scope']].join(' ');
      return given === `client_credentials app ${secret} https://outlook.office365.com/.default` ? ann : null;
    }
    const [header, body, signature] = form['assertion']!.split('.') as [string, string, string];
    const { iss, aud, scope, sub, iat, exp } = JSON.parse(Buffer.from(body, 'base64url').toString());
    assert.deepEqual(
      [form['grant_type'], iss, aud, scope, exp - iat],
      [
        'urn:ietf:params:oauth:grant-type:jwt-bearer',
        'mover@example.net',
        `${url}/token`,
        'https://www.googleapis.com/auth/gmail.imap_admin',
        3_600,
      ],
    );
    return verify('sha256', Buffer.from(`${header}.${body}`), publicKey, Buffer.from(signature, 'base64url'))
      ? sub
      : null;
  };
  const answer = (path: string, form: Record<string, string>): [number, object] => {
    if (path === '/introspect') {
      const email = state.valid.get(form['token']!);
      if (email === undefined) state.rejected++;
      return [200, { active: email !== undefined, email: email ?? ann }];
    }
    if (++state.requests === 1) return [429, { error: 'temporarily_unavailable' }];
    const user = userOf(path, form);
    if (user === null) return [401, { error: 'invalid_client', error_description: 'Unknown application.' }];
    if (state.stale.length > 0) return [200, { access_token: state.stale.pop() }];
    const token = String(++state.issued).padEnd(2_000, 'x');
    state.valid.set(token, user);
    return [200, { access_token: token }];
  };
  const server = createServer((request, response) => {
    void text(request).then((form) => {
      const [status, body] = answer(request.url!, Object.fromEntries(new URLSearchParams(form)));
      return response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const [microsoft, google] = [...manual.matchAll(/```bash\n(.*?)```/gs)].map((match) => match[1]!) as [string, string];
  const local = microsoft.replace('https://login.microsoftonline.com', url);
  assert.notEqual(local, microsoft);
  const key = {
    client_email: 'mover@example.net',
    token_uri: `${url}/token`,
    private_key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  };
  for (const [name, content] of Object.entries({
    microsoft: local,
    google,
    secret: `${secret}\n`,
    key: JSON.stringify(key),
  }))
    writeFileSync(join(root, name), content, { mode: 0o700 });
  return { url, state };
}

/** Forwards connections to `port`, and calls `then` once when the server has sent `bytesMax`. */
async function startMeter(t: TestContext, port: number, bytesMax: number, then: () => void): Promise<number> {
  let bytes = 0;
  const server = createTcpServer((client) => {
    const upstream = connect(port, '127.0.0.1').on('error', () => client.destroy());
    client
      .on('error', () => upstream.destroy())
      .pipe(upstream)
      .pipe(client);
    upstream.on('data', ({ length }) => {
      if (bytes < bytesMax && (bytes += length) >= bytesMax) then();
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

const tools = requiresTool('dovecot', 'doveadm', 'managesieve-login', 'curl', 'jq');

void test('both token scripts copy all mail, across a token that expires', tools, async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'ringpost-tokens-'));
  const tls = await writeCertificate(join(root, 'tls'), 'localhost');
  const { url, state } = await startTokenService(t, root);
  for (const [address, count] of [
    [ann, 60],
    [bob, 3],
    [cy, 4],
  ] as const)
    writeFolder(root, address, '', count);
  const users = [ann, bob, cy].map((address) => ({ address, password: 'old password', scheme: 'SSHA' }));
  const dovecot = await startDovecot(root, users, tls, `${url}/introspect`);
  t.after(() => dovecot.stop());
  const node = await RingpostNode.start({
    dataDir: join(root, 'n1'),
    sets: [`dns.servers=127.0.0.1:${await steadyPort()}`],
  });
  t.after(() => node.kill());
  t.after(() => rmSync(root, { recursive: true, force: true }));
  expectDone(await node.cli(['domain', 'add', 'example.org']), 'domain add');
  expectDone(await node.cli(['account', 'import', dovecot.passwdPath]), 'account import');
  // Dovecot 2.3 checks a token only at login, so the session is ended here, within the large sixth message.
  const port = await startMeter(t, dovecot.imapsPort, 500_000, () => {
    state.stale.push(...state.valid.keys());
    state.valid.clear();
    execFileSync(findTool('doveadm')!, ['-c', join(root, 'dovecot.conf'), 'kick', ann]);
  });
  const sync = async (addresses: readonly string[], ...words: string[]): Promise<any[]> => {
    const source = [
      '--from',
      `imaps://localhost:${port}`,
      '--ca-file',
      tls[0],
      '--sieve-port',
      String(dovecot.sievePort),
    ];
    const { stdout } = await runCommand(
      nodeProgram(),
      [programPath, 'mailbox', 'sync', '--data', node.spec.dataDir, '--json', '--accounts', '-', ...source, ...words],
      addresses.join('\n'),
      { environment: { SYNC_PASSWORD: 'old password', no_proxy: '*' } },
    );
    return JSON.parse(stdout.toString()).accounts.map(
      (one: any) => one.error?.text ?? [one.copied, one.here, one.isComplete],
    );
  };
  assert.match((await sync([ann]))[0], /rejected the login/);
  assert.match(
    (await sync([ann], '--token-command', `${root}/microsoft tenant other ${root}/secret`))[0],
    /Unknown application/,
  );
  const microsoft = ['--token-command', `${root}/microsoft tenant app ${root}/secret`];
  assert.deepEqual(await sync([ann], ...microsoft), [[60, 60, true]]);
  // Two for IMAP, and one for ManageSieve.
  assert.deepEqual([state.issued, state.rejected], [3, 1]);
  assert.match((await sync([bob], ...microsoft))[0], /rejected the access token/);
  assert.deepEqual(await sync([bob, cy], '--token-command', `${root}/google ${root}/key`), [
    [3, 3, true],
    [4, 4, true],
  ]);
});
