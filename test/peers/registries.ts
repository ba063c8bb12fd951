/** Real Consul and etcd on loopback. Each requires TLS, a client certificate, and credentials with only the documented rights. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fieldsOf } from '../../cluster/discovery/entries.ts';
import { JsonClient } from '../../cluster/discovery/json-client.ts';
import { Child } from '../../drill/harness/child.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { systemClock as clock } from '../../runtime/base/clock.ts';
import { parseRegistryUrl } from '../../runtime/config/registry-url.ts';
import { issue } from '../support/certificate-authority.ts';
import { atEnd, tempDir } from '../support/process-place.ts';

export interface RegistryServer {
  readonly url: string;
  /** The `discovery.*` keys that a node needs for access, as `key=value`. */
  readonly sets: readonly string[];
  readonly child: Child;
}

export interface HttpRegistryServer extends RegistryServer {
  /** Calls the API of the registry as its administrator. */
  readonly admin: (method: 'GET' | 'PUT' | 'POST', path: string, body?: object) => Promise<unknown>;
}

const startMsMax = 90_000;

/** Creates the directory of a server, with one certificate that both the server and its clients present. */
async function prepare(t: TestContext, scheme: string) {
  const directory = tempDir(t);
  const saved = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const authority = await issue('Registry CA', { isCa: true });
  const { certificate: cert, key } = await issue('localhost', { by: authority });
  const files = {
    ca: saved('ca.pem', authority.certificate),
    cert: saved('cert.pem', cert),
    key: saved('key.pem', key),
  };
  const port = await steadyPort();
  const url = `${scheme}+tls://localhost:${port}/ringpost`;
  const tls = { ca: authority.certificate, cert, key };
  const client = new JsonClient({
    url: parseRegistryUrl(url)!,
    clock,
    ttlMs: 0,
    token: undefined,
    login: undefined,
    tls,
  });
  atEnd(t, () => client.close());
  const admin: HttpRegistryServer['admin'] = async (...request) => client.resultOf(await client.send(...request));
  const sets = [`discovery.caFile=${files.ca}`, `discovery.certificate=${files.cert}`, `discovery.key=${files.key}`];
  const run = (program: string, words: readonly string[]): Child => {
    const child = new Child(program, words, join(directory, 'log'));
    atEnd(t, () => child.kill());
    return child;
  };
  return { directory, saved, files, port, url, client, admin, sets, run };
}

const succeeds = async (call: Promise<unknown>): Promise<boolean> =>
  (await Promise.allSettled([call]))[0].status === 'fulfilled';

/** Runs `$CONSUL`, or `consul` on the PATH. */
export async function startConsul(t: TestContext): Promise<HttpRegistryServer> {
  const { saved, files, port, url, client, admin, sets, run } = await prepare(t, 'consul');
  const root = 'root-token';
  const config = {
    node_name: 'agent',
    log_level: 'warn',
    disable_update_check: true,
    connect: { enabled: false },
    ports: {
      https: port,
      server: await steadyPort(),
      serf_lan: await steadyPort(),
      serf_wan: -1,
      http: -1,
      dns: -1,
      grpc: -1,
    },
    acl: { enabled: true, default_policy: 'deny', tokens: { master: root, agent: root } },
    verify_incoming_https: true,
    ca_file: files.ca,
    cert_file: files.cert,
    key_file: files.key,
  };
  const words = ['agent', '-dev', '-bind', '127.0.0.1', '-config-file', saved('consul.json', JSON.stringify(config))];
  const child = run(process.env['CONSUL'] ?? 'consul', words);
  client.authenticateWith({ 'x-consul-token': root });
  const policy = {
    Name: 'ringpost',
    Rules: 'service_prefix "ringpost-" { policy = "write" }\nnode_prefix "" { policy = "read" }',
  };
  const install = 'micromamba create -y -p DIR -c conda-forge consul, and set CONSUL=DIR/bin/consul';
  await child.ready(
    `Consul starts (to install it, run ${install})`,
    () => succeeds(admin('PUT', '/v1/acl/policy', policy)),
    startMsMax,
  );
  const { SecretID: token } = fieldsOf(await admin('PUT', '/v1/acl/token', { Policies: [{ Name: policy.Name }] }));
  return { url, child, admin, sets: [...sets, `discovery.tokenFile=${saved('token', `${String(token)}\n`)}`] };
}

export const base64 = (text: string): string => Buffer.from(text).toString('base64');

export async function startEtcd(t: TestContext): Promise<HttpRegistryServer> {
  const { directory, saved, files, port, url, client, admin, sets, run } = await prepare(t, 'etcd');
  const [listen, peers] = [`https://127.0.0.1:${port}`, `http://127.0.0.1:${await steadyPort()}`];
  const options = {
    'data-dir': join(directory, 'data'),
    'listen-client-urls': listen,
    'advertise-client-urls': listen,
    'listen-peer-urls': peers,
    'initial-advertise-peer-urls': peers,
    'initial-cluster': `default=${peers}`,
    'trusted-ca-file': files.ca,
    'cert-file': files.cert,
    'key-file': files.key,
    'bcrypt-cost': 4,
  };
  const child = run(
    'etcd',
    Object.entries(options).map(([name, value]) => `--${name}=${value}`),
  );
  const auth = (path: string, body: object) => admin('POST', `/v3/auth/${path}`, body);
  await child.ready('etcd starts', () => succeeds(auth('role/list', {})), startMsMax);
  const passwords = { root: 'root password', ringpost: 'node password' };
  for (const [name, password] of Object.entries(passwords)) {
    await auth('user/add', { name, password });
    await auth('role/add', { name });
    await auth('user/grant', { user: name, role: name });
  }
  const perm = { permType: 'READWRITE', key: base64('/ringpost/'), range_end: base64('/ringpost0') };
  await auth('role/grant', { name: 'ringpost', perm });
  await auth('enable', {});
  const { token } = fieldsOf(await auth('authenticate', { name: 'root', password: passwords.root }));
  client.authenticateWith({ authorization: String(token) });
  const login = ['discovery.username=ringpost', `discovery.passwordFile=${saved('password', passwords.ringpost)}`];
  return { url, child, admin, sets: [...sets, ...login] };
}
