/** Debian's ZooKeeper on loopback, with a plain port and a TLS port that requires a client certificate. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Child } from '../../drill/harness/child.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { systemClock as clock } from '../../runtime/base/clock.ts';
import { parseRegistryUrl } from '../../runtime/config/registry-url.ts';
import { openZooKeeper } from '../../cluster/discovery/zookeeper/zookeeper.ts';
import type { Registry, RegistryOptions } from '../../cluster/discovery/registry.ts';
import { atEnd, tempDir } from '../support/process-place.ts';
import { selfSigned } from '../support/smtp-certificate.ts';

export interface ZooKeeperServer {
  readonly url: string;
  readonly tlsUrl: string;
  /** One self-signed certificate is that of the server, that of the client, and the authority for both. */
  readonly tls: RegistryOptions['tls'];
  readonly child: Child;
}

export function zooKeeperClient(url: string, options: Partial<RegistryOptions> = {}): Registry {
  const tls = { ca: undefined, cert: undefined, key: undefined };
  const defaults = { clock, ttlMs: 15_000, token: undefined, login: undefined, tls };
  return openZooKeeper({ url: parseRegistryUrl(url)!, ...defaults, ...options });
}

/** The server limits the timeout of a session to `sessionMsMax`. */
export async function startZooKeeper(t: TestContext, sessionMsMax: number): Promise<ZooKeeperServer> {
  const directory = tempDir(t);
  const saved = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const [port, tlsPort] = [await steadyPort(), await steadyPort()];
  const { certificate, key } = await selfSigned('localhost');
  const config = {
    dataDir: directory,
    tickTime: 200,
    maxSessionTimeout: sessionMsMax,
    clientPortAddress: '127.0.0.1',
    clientPort: port,
    secureClientPortAddress: '127.0.0.1',
    secureClientPort: tlsPort,
    serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
    'ssl.keyStore.location': saved('key.pem', `${key}\n${certificate}`),
    'ssl.trustStore.location': saved('trust.pem', certificate),
    'admin.enableServer': false,
    forceSync: 'no',
    preAllocSize: 1024,
  };
  const lines = Object.entries(config).map(([name, value]) => `${name}=${value}\n`);
  const jars = ['zookeeper', 'netty-codec', 'netty-resolver'].map((name) => `/usr/share/java/${name}.jar`);
  const java = ['-Xmx128m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', jars.join(':')];
  const main = ['org.apache.zookeeper.server.ZooKeeperServerMain', saved('zoo.cfg', lines.join(''))];
  const child = new Child('java', [...java, ...main], join(directory, 'log'));
  atEnd(t, () => child.kill());
  const server = {
    url: `zk://127.0.0.1:${port}/mail/ringpost`,
    tlsUrl: `zk+tls://localhost:${tlsPort}/mail/ringpost`,
    tls: { ca: certificate, cert: certificate, key },
    child,
  };
  // The TLS port opens last.
  await child.ready('ZooKeeper is ready', () => answers(zooKeeperClient(server.tlsUrl, { tls: server.tls })), 60_000);
  return server;
}

async function answers(client: Registry): Promise<boolean> {
  // A server that is starting can accept a connection and never answer it.
  const cancel = clock.after(5_000, () => client.close());
  const [result] = await Promise.allSettled([client.listMesh()]);
  cancel();
  client.close();
  return result.status === 'fulfilled';
}
