/** A real OpenLDAP server on loopback, with TLS and the password policy overlay. Guard with `requiresTool('slapd', 'ldapmodify')`. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type LdapConfig, ldapConfig } from '../../actors/directory/ldap/settings.ts';
import { steadyPort } from './process-ports.ts';
import { findTool } from './tools.ts';

export interface Slapd {
  readonly url: string;
  readonly secureUrl: string;
  readonly caFile: string;
  /** The key of `caFile`. The server also trusts the two as a client's. */
  readonly keyFile: string;
  /** The `ldap.*` settings for `secureUrl`. */
  readonly settings: Readonly<Record<string, string>>;
  /** Applies LDIF as the root DN. A record without a `changetype` is added. */
  modify(ldif: string): Promise<void>;
  stop(): Promise<void>;
  /** Starts it again, with the same ports and data. */
  start(): Promise<void>;
  close(): Promise<void>;
}

type Attributes = Readonly<Record<string, string | readonly string[]>>;

const run = promisify(execFile);
const baseDn = 'dc=example,dc=org';
const rootDn = `cn=root,${baseDn}`;
const bindDn = `cn=ringpost,${baseDn}`;

export const personDn = (uid: string): string => `uid=${uid},ou=people,${baseDn}`;
export const groupDn = (cn: string): string => `cn=${cn},ou=groups,${baseDn}`;

export function entryLdif(dn: string, attributes: Attributes): string {
  const lines = Object.entries({ dn, ...attributes }).flatMap(([name, values]) =>
    [values].flat().map((value) => `${name}:: ${Buffer.from(value).toString('base64')}\n`),
  );
  return `${lines.join('')}\n`;
}

export const personLdif = (uid: string, attributes: Attributes = {}): string =>
  entryLdif(personDn(uid), {
    objectClass: ['inetOrgPerson', 'inetLocalMailRecipient'],
    ...{ uid, cn: uid, sn: uid, mail: `${uid}@example.org`, userPassword: `${uid}-password` },
    ...attributes,
  });

export const groupLdif = (cn: string, members: readonly string[], attributes: Attributes = {}): string =>
  entryLdif(groupDn(cn), {
    objectClass: ['groupOfNames', 'extensibleObject'],
    cn,
    // The schema requires a member.
    member: members.length === 0 ? rootDn : members,
    ...attributes,
  });

export const slapdConfig = (slapd: Slapd, overrides: Readonly<Record<string, string>> = {}): LdapConfig =>
  ldapConfig((key) => overrides[key] ?? slapd.settings[key] ?? '') as LdapConfig;

const skeleton = [
  entryLdif(baseDn, { objectClass: ['dcObject', 'organization'], dc: 'example', o: 'Example' }),
  ...['people', 'groups'].map((ou) => entryLdif(`ou=${ou},${baseDn}`, { objectClass: 'organizationalUnit', ou })),
  entryLdif(bindDn, { objectClass: 'person', cn: 'ringpost', sn: 'ringpost', userPassword: 'service-password' }),
  entryLdif(`cn=policy,${baseDn}`, {
    objectClass: ['device', 'pwdPolicy'],
    ...{ cn: 'policy', pwdAttribute: '2.5.4.35', pwdLockout: 'TRUE', pwdMaxAge: '999999999' },
  }),
].join('');

/** It accepts a bind with an empty password, as Active Directory does. */
const configuration = (folder: string, sizeLimit: string, more: string): string => `
${['core', 'cosine', 'inetorgperson', 'nis', 'misc'].map((name) => `include /etc/ldap/schema/${name}.schema`).join('\n')}
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
TLSCertificateFile ${folder}/certificate.pem
TLSCertificateKeyFile ${folder}/key.pem
TLSCACertificateFile ${folder}/certificate.pem
${more}
allow bind_anon_dn
sizelimit ${sizeLimit}
database mdb
suffix "${baseDn}"
rootdn "${rootDn}"
rootpw root-password
directory ${folder}/data
maxsize 2147483648
dbnosync
index objectClass,entryUUID eq
access to attrs=userPassword by self write by anonymous auth
access to * by users read
overlay ppolicy
ppolicy_default "cn=policy,${baseDn}"
`;

/**
 * The certificate is for localhost and 127.0.0.1. The TLS port is also open on 127.0.0.3, for which it is not valid.
 * @param options `sizeLimit` as in slapd.conf, such as `500` or `size.soft=500 size.prtotal=unlimited`
 */
export async function startSlapd(
  options: { sizeLimit?: string; ldif?: string; directives?: string } = {},
): Promise<Slapd> {
  const folder = await mkdtemp(join(tmpdir(), 'ringpost-slapd-'));
  const [file, caFile, data] = [
    join(folder, 'slapd.conf'),
    join(folder, 'certificate.pem'),
    join(folder, 'first.ldif'),
  ];
  const program = findTool('slapd') ?? 'slapd';
  await mkdir(join(folder, 'data'));
  await writeFile(file, configuration(folder, options.sizeLimit ?? 'unlimited', options.directives ?? ''));
  await writeFile(data, skeleton + (options.ldif ?? ''));
  await run('openssl', [
    ...'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -days 30 -subj /CN=localhost'.split(' '),
    ...['-addext', 'subjectAltName=DNS:localhost,IP:127.0.0.1', '-keyout', join(folder, 'key.pem'), '-out', caFile],
  ]);
  await run(program, ['-T', 'add', '-q', '-f', file, '-l', data]);
  const [url, secureUrl] = [`ldap://127.0.0.1:${await steadyPort()}`, `ldaps://127.0.0.1:${await steadyPort()}`];
  let child: ChildProcess | null = null;
  const kill = (): void => void child?.kill('SIGKILL');
  process.on('exit', kill);
  const slapd: Slapd = {
    url,
    secureUrl,
    caFile,
    keyFile: join(folder, 'key.pem'),
    settings: {
      'ldap.bindDn': bindDn,
      'ldap.bindPassword': 'service-password',
      'ldap.baseDn': baseDn,
      'ldap.caFile': caFile,
      'ldap.url': secureUrl,
    },
    async modify(ldif) {
      const running = run('ldapmodify', ['-a', '-x', '-M', '-H', url, '-D', rootDn, '-w', 'root-password']);
      running.child.stdin?.end(ldif);
      await running;
    },
    async start() {
      const urls = [url, secureUrl, secureUrl.replace('127.0.0.1', '127.0.0.3')].join(' ');
      const started = spawn(program, ['-f', file, '-h', urls, '-d', 'none'], { stdio: ['ignore', 'ignore', 'pipe'] });
      child = started;
      let log = '';
      await new Promise<void>((resolve, reject) => {
        started.on('error', reject).on('close', () => reject(new Error(`slapd ended: ${log}`)));
        started.stderr.on('data', (text) => (log += text).includes('slapd starting') && resolve());
      });
      // It logs that line shortly before it listens.
      for (let tries = 1; ; tries++) {
        const error = await slapd.modify('').catch((failure: Error) => failure);
        if (error === undefined) return;
        if (tries === 100) throw error;
      }
    },
    async stop() {
      if (child === null || child.exitCode !== null || child.signalCode !== null) return;
      const ended = once(child, 'exit');
      kill();
      await ended;
    },
    async close() {
      await slapd.stop();
      process.off('exit', kill);
      await rm(folder, { recursive: true, force: true });
    },
  };
  await slapd.start();
  return slapd;
}
