/** OpenDKIM as the signer of Postfix, with the kinds of key that Ringpost uses: RSA-2048 and Ed25519. */
import { generateKeyPairSync } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Child } from '../../drill/harness/child.ts';
import { startDaemon } from './checking-services.ts';

export interface SigningMilters {
  readonly children: readonly Child[];
  /** Lines of main.cf. */
  readonly postfixSettings: readonly string[];
}

/** OpenDKIM 2.11 has one `SignatureAlgorithm` per process, so two of them run. */
export async function startSigningMilters(directory: string): Promise<SigningMilters> {
  if (!existsSync('/usr/sbin/opendkim')) throw new Error('--peer postfix: /usr/sbin/opendkim is not installed');
  const keys = {
    rsa: generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey,
    ed25519: generateKeyPairSync('ed25519').privateKey,
  };
  chmodSync(directory, 0o755);
  const children: Child[] = [];
  const sockets: string[] = [];
  for (const [kind, key] of Object.entries(keys)) {
    const home = join(directory, kind);
    const [keyPath, socket] = [join(home, 'key.pem'), join(home, 'milter.sock')];
    mkdirSync(home, { mode: 0o755 });
    writeFileSync(keyPath, key.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
    const config = [
      ...[`Socket local:${socket}`, 'UMask 0', 'Mode s', 'Canonicalization relaxed/relaxed'],
      ...['Domain load.example', `Selector ${kind}`, `SignatureAlgorithm ${kind}-sha256`],
      // Otherwise OpenDKIM refuses a key below the temporary directory, which all users can write to.
      ...[`KeyFile ${keyPath}`, 'RequireSafeKeys false'],
    ];
    children.push(await startDaemon(home, 'opendkim', ['-f', '-x'], () => existsSync(socket), config));
    sockets.push(`unix:${socket}`);
  }
  return { children, postfixSettings: [`smtpd_milters = ${sockets.join(', ')}`] };
}
