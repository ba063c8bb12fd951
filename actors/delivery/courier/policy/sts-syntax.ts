/** Parses MTA-STS policies and matches MX hosts against them (RFC 8461 §3.2, §4.1). Pure. */
import type { StsPolicy } from '../../sts-cache/protocol.ts';

const maxAgeSecondsMax = 31_557_600;
const patternsMax = 200;
const mxPattern = /^(?:\*\.)?[a-z\d_-]{1,63}(?:\.[a-z\d_-]{1,63})*$/;

/** Returns the policy, or the reason that it is invalid. */
export function parsePolicy(text: string): StsPolicy | string {
  const fields = text
    .split('\n')
    .map((line) => line.split(':').map((part) => part.trim()))
    .map(([name, ...value]) => ({ name, value: value.join(':') }));
  const all = (wanted: string): string[] => fields.filter(({ name }) => name === wanted).map(({ value }) => value);
  // Of a repeated field other than mx, the first counts.
  const [[version], [mode], [maxAge = '']] = [all('version'), all('mode'), all('max_age')];
  if (version !== 'STSv1') return 'its version is not STSv1';
  if (mode !== 'enforce' && mode !== 'testing' && mode !== 'none') return 'its mode is not enforce, testing or none';
  if (!/^\d{1,10}$/.test(maxAge)) return 'its max_age is not a number of seconds';
  // A malformed pattern matches no host, and must not cancel the others.
  const patterns = all('mx').map((pattern) => pattern.toLowerCase().replace(/\.$/, ''));
  const mx = [...new Set(patterns)].filter((pattern) => pattern.length <= 255 && mxPattern.test(pattern));
  if (mx.length === 0 && mode !== 'none') return 'it has no valid mx line';
  if (mx.length > patternsMax) return `it has more than ${patternsMax} mx lines`;
  return { mode, maxAgeSeconds: Math.min(Number(maxAge), maxAgeSecondsMax), mx };
}

/** A wildcard stands for exactly one label. @param host in lower case */
export const allowsHost = ({ mx }: StsPolicy, host: string): boolean =>
  mx.includes(host) || mx.includes(host.replace(/^[^.]+/, '*'));
