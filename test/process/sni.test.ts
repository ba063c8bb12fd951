/** Several certificates on every listener of a real node. */
import { deepEqual, equal } from 'node:assert/strict';
import { once } from 'node:events';
import { renameSync } from 'node:fs';
import { connect as connectPlain } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { nodeStatus } from '../../drill/harness/process-mailboxes.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { until } from '../../drill/harness/wait.ts';
import { writeCertificate } from '../support/process-certificate.ts';
import { nodeFor, tempDir } from '../support/process-place.ts';

/** The commands that start TLS on each listener. */
const preambles: Readonly<Record<string, readonly string[]>> = {
  submission: ['EHLO client.example', 'STARTTLS'],
  submissions: [],
  imap: ['a STARTTLS'],
  imaps: [],
  pop3: ['STLS'],
  pop3s: [],
  https: [],
};

async function shownName(port: number, preamble: readonly string[], servername: string): Promise<string> {
  const socket = connectPlain(port, '127.0.0.1');
  if (preamble.length > 0) await once(socket, 'data');
  for (const command of preamble) {
    socket.write(`${command}\r\n`);
    await once(socket, 'data');
  }
  const secure = connect({ socket, servername, rejectUnauthorized: false });
  await once(secure, 'secureConnect');
  const name = String(secure.getPeerCertificate().subject.CN);
  secure.destroy();
  return name;
}

void test('SNI: every listener serves the certificate for the requested name, also after a reload', async (t) => {
  const directory = tempDir(t);
  const own = await writeCertificate(join(directory, 'own'), 'mx.example.org');
  // A client that prefers ECDSA must still get this RSA certificate, and not the default one.
  const wildcard = await writeCertificate(join(directory, 'wildcard'), '*.example.net', 'rsa');
  const exact = await writeCertificate(join(directory, 'exact'), 'xn--bcher-kva.example.net');
  const listeners: { section: string; preamble: readonly string[]; port: number }[] = [];
  for (const [section, preamble] of Object.entries(preambles))
    listeners.push({ section, preamble, port: await steadyPort() });
  const node = await nodeFor(t, {
    sets: [
      'hostname=mx.example.org',
      `tls.extraCertificates=${[wildcard, exact, own].map((pair) => pair.join(':')).join(',')}`,
      ...listeners.map(({ section, port }) => `${section}.listen=127.0.0.1:${port}`),
    ],
  });
  listeners.push({ section: 'smtp', preamble: preambles['submission']!, port: node.smtpPort });
  for (const { section, preamble, port } of listeners) {
    for (const [asked, expected] of [
      ['', 'mx.example.org'],
      ['MAIL.example.net', '*.example.net'],
      ['xn--bcher-kva.example.net', 'xn--bcher-kva.example.net'],
      ['a.b.example.net', 'mx.example.org'],
      ['example.net', 'mx.example.org'],
    ] as const) {
      equal(await shownName(port, preamble, asked), expected, `${section}, asked for "${asked}"`);
    }
  }
  const { certificate } = (await nodeStatus(node)) as { certificate: { names: string[]; isGenerated: boolean } };
  deepEqual([certificate.names, certificate.isGenerated], [['mx.example.org'], false]);

  const next = await writeCertificate(join(directory, 'next'), 'mail.example.net');
  for (const at of [1, 0]) renameSync(next[at]!, exact[at]!);
  for (const { section, preamble, port } of listeners) {
    const isNew = async (): Promise<boolean> =>
      (await shownName(port, preamble, 'mail.example.net')) === 'mail.example.net';
    await until(`${section} serves the new certificate`, isNew, 25_000);
  }
});
