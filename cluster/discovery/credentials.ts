/** Reads the secrets and certificates for a registry. They are read for each new connection, so rotating them needs no restart. */
import { readFile } from 'node:fs/promises';
import { decodeTextFile } from '../../runtime/base/text-file.ts';
import type { RegistryUrl } from '../../runtime/config/registry-url.ts';
import type { Environment } from '../../runtime/config/schema.ts';
import { registryFileUnusable, registryPasswordMissing } from './codes.ts';
import { type DiscoveryKeys, passwordVariable, tokenVariable } from './config.ts';
import type { RegistryOptions } from './registry.ts';

type FileKey = 'tokenFile' | 'passwordFile' | 'caFile' | 'certificate' | 'key';

/** Returns only what the kind of registry uses, so that one registry never receives the secret of another. */
export async function readCredentials(
  { kind, isTls }: RegistryUrl,
  keys: DiscoveryKeys,
  environment: Environment,
): Promise<Pick<RegistryOptions, 'token' | 'login' | 'tls'>> {
  const pem = (key: FileKey) => (isTls ? readPem(keys, key) : undefined);
  const tls = { ca: await pem('caFile'), cert: await pem('certificate'), key: await pem('key') };
  if (kind === 'consul')
    return { tls, token: await readSecret(keys, 'tokenFile', environment[tokenVariable]), login: undefined };
  if (keys.username === '') return { tls, token: undefined, login: undefined };
  const password = await readSecret(keys, 'passwordFile', environment[passwordVariable]);
  if (password === undefined) throw registryPasswordMissing();
  return { tls, token: undefined, login: { username: keys.username, password } };
}

async function readSecret(keys: DiscoveryKeys, key: FileKey, fallback = ''): Promise<string | undefined> {
  if (keys[key] === '') return fallback.trim() || undefined;
  const secret = (await readText(keys, key)).trim();
  if (/^\P{Cc}+$/u.test(secret)) return secret;
  throw registryFileUnusable(`discovery.${key}`, keys[key], 'it must hold one line with the secret');
}

async function readPem(keys: DiscoveryKeys, key: FileKey): Promise<string | undefined> {
  if (keys[key] === '') return undefined;
  const text = await readText(keys, key);
  if (text.includes('-----BEGIN ')) return text;
  throw registryFileUnusable(`discovery.${key}`, keys[key], 'it is not in PEM format');
}

async function readText(keys: DiscoveryKeys, key: FileKey): Promise<string> {
  const bytes = await readFile(keys[key]).catch((error: NodeJS.ErrnoException) => {
    throw registryFileUnusable(`discovery.${key}`, keys[key], error.code ?? 'it cannot be read');
  });
  return decodeTextFile(bytes).text;
}
