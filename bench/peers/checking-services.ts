/** What servers need to check inbound mail in a benchmark: a private network, a name server, and Postfix's two milters. */
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { chmodSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { txtStrings } from '../../actors/directory/dkim/record.ts';
import { Child } from '../../drill/harness/child.ts';
import type { LoadKey } from '../load/signed-message.ts';
import { answersTcp } from './bare.ts';

/** Loopback clients are not checked. */
export const clientAddress = '192.0.2.1';
export const blockList = 'bl.example';
/** The lines of main.cf with which Postfix takes mail from outside, and checks reverse DNS and the block list. */
export const clientChecks: readonly string[] = [
  'smtpd_peername_lookup = yes',
  'smtpd_relay_restrictions = reject_unauth_destination',
  `smtpd_client_restrictions = reject_rbl_client ${blockList}`,
];
const domain = 'load.example';
const startMsMax = 20_000;
const marker = 'RINGPOST_BENCH_OWN_NETWORK';

/**
 * Restarts this process in network and mount namespaces of its own, and returns only there. OpenDMARC and Postfix find their
 * name server in /etc/resolv.conf, which can then be replaced without affecting the machine.
 */
export function enterOwnNamespaces(): void {
  if (process.env[marker] === '1') return;
  if (process.getuid?.() !== 0 || process.execve === undefined) throw new Error('This scenario requires root.');
  const node = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  process.execve('/usr/bin/env', ['env', `${marker}=1`, 'unshare', '--net', '--mount', ...node], process.env);
}

/** Serves the records of the sender on 127.0.0.1:53. SPF is neutral, so only the signature lets a message pass DMARC. */
export async function startNameServer(directory: string): Promise<{ readonly child: Child; readonly key: LoadKey }> {
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  execFileSync('ip', ['address', 'add', `${clientAddress}/32`, 'dev', 'lo']);
  writeFileSync(join(directory, 'resolv.conf'), 'nameserver 127.0.0.1\n');
  execFileSync('mount', ['--bind', join(directory, 'resolv.conf'), '/etc/resolv.conf']);
  const pair = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const keyText = `v=DKIM1; k=rsa; p=${pair.publicKey.export({ type: 'spki', format: 'der' }).toString('base64')}`;
  const records = [
    `${domain}. A ${clientAddress}`,
    `${domain}. TXT "v=spf1 ip4:198.51.100.0/24 ?all"`,
    `_dmarc.${domain}. TXT "v=DMARC1; p=reject"`,
    `bench._domainkey.${domain}. TXT "${txtStrings(keyText).join('" "')}"`,
    `2.0.0.127.${blockList}. A 127.0.0.2`,
  ];
  const child = await startDaemon(directory, 'unbound', ['-d', '-c'], () => answersTcp(53), [
    'server:',
    ...[
      'interface: 127.0.0.1',
      'username: ""',
      'chroot: ""',
      'pidfile: ""',
      'use-syslog: no',
      'module-config: iterator',
    ],
    ...['local-zone: "." static', 'local-zone: "2.0.192.in-addr.arpa." static'],
    ...records.map((record) => `local-data: '${record}'`),
    `local-data-ptr: "${clientAddress} ${domain}"`,
  ]);
  const privateKey = pair.privateKey.export({ type: 'pkcs8', format: 'pem' });
  return { child, key: { domain, selector: 'bench', privateKey } };
}

/**
 * Starts OpenDKIM and OpenDMARC, and returns the lines of main.cf that make Postfix use them. They listen on Unix sockets,
 * because over TCP delayed acknowledgements would slow Postfix down.
 */
export async function startMilters(directory: string): Promise<{ children: Child[]; postfixSettings: string[] }> {
  chmodSync(directory, 0o755);
  const socketOf = (name: string): string => join(directory, `${name}.sock`);
  const start = (name: string, configFlag: string, config: readonly string[]): Promise<Child> =>
    startDaemon(directory, name, ['-f', configFlag], () => existsSync(socketOf(name)), [
      ...[`Socket local:${socketOf(name)}`, 'UMask 0', 'AuthservID postfix.bench.invalid'],
      ...config,
    ]);
  return {
    children: [
      await start('opendkim', '-x', ['Mode v', 'Nameservers 127.0.0.1']),
      await start('opendmarc', '-c', ['RejectFailures true', 'SPFSelfValidate true', 'SPFIgnoreResults true']),
    ],
    postfixSettings: [`smtpd_milters = unix:${socketOf('opendkim')}, unix:${socketOf('opendmarc')}`, ...clientChecks],
  };
}

export interface TlsSettings {
  readonly ringpostSets: readonly string[];
  readonly postfixSettings: readonly string[];
}

/** Creates a P-256 certificate, which is the kind that Ringpost orders, and returns the settings with which servers offer it. */
export function writeCertificate(directory: string): TlsSettings {
  const certificate = join(directory, 'certificate.pem');
  const key = join(directory, 'key.pem');
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bench.example'.split(' ');
  execFileSync('openssl', [...request, '-keyout', key, '-out', certificate], { stdio: 'pipe' });
  return {
    ringpostSets: [`tls.certificate=${certificate}`, `tls.key=${key}`],
    postfixSettings: ['smtpd_tls_security_level = may', `smtpd_tls_chain_files = ${key}, ${certificate}`],
  };
}

export async function startDaemon(
  directory: string,
  name: string,
  flags: string[],
  isReady: () => boolean | Promise<boolean>,
  config: string[],
): Promise<Child> {
  const path = join(directory, `${name}.conf`);
  writeFileSync(path, `${config.join('\n')}\n`);
  const child = new Child(`/usr/sbin/${name}`, [...flags, path], join(directory, `${name}.log`));
  await child.ready(`${name} listens`, isReady, startMsMax);
  return child;
}
