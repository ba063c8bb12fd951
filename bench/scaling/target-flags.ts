/** Parses the flags that describe a running cluster: its SMTP addresses, the recipients and the metrics URLs. */
import { readFileSync } from 'node:fs';
import type { Endpoint } from '../load/generator.ts';
import { BenchUsageError, type Settings } from '../settings.ts';

export interface TargetCluster {
  readonly endpoints: readonly Endpoint[];
  readonly recipients: readonly string[];
  readonly metricsUrls: readonly string[];
}

/** ASCII only, because the generator does not use SMTPUTF8. */
const addressPattern = /^[\w.!#$%&'*+/=?^`{|}~-]+@[a-z\d](?:[a-z\d.-]*[a-z\d])?$/i;

/** @throws {BenchUsageError} */
export function targetOf(settings: Pick<Settings, 'target' | 'to' | 'toFile' | 'from' | 'metrics'>): TargetCluster {
  const { target, to, toFile, from, metrics } = settings;
  const listed = to.flatMap((text) => addressesIn(text, '--to'));
  const recipients = [...new Set([...listed, ...(toFile === '' ? [] : addressesInFile(toFile))])];
  if (recipients.length === 0) {
    throw new BenchUsageError(
      '--target stores real mail in the mailboxes of its recipients, and none was given. ' +
        'Fix: create accounts for the test, and name them with --to or --to-file.',
    );
  }
  if (from !== '' && !addressPattern.test(from))
    throw new BenchUsageError(`--from must be an address such as bench@example.org, not "${from}".`);
  return { endpoints: target.map(endpointOf), recipients, metricsUrls: [...new Set(metrics.map(metricsUrlOf))] };
}

function endpointOf(text: string): Endpoint {
  const [, ipv6, name, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d+)$/i.exec(text) ?? [];
  const host = ipv6 ?? name;
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535)
    throw new BenchUsageError(`--target must be host:port, such as 192.0.2.1:25 or [2001:db8::1]:25, not "${text}".`);
  return { host, port: Number(port) };
}

function metricsUrlOf(text: string): string {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new BenchUsageError(`--metrics must be a URL such as https://n1.example.org:8080/metrics, not "${text}".`);
  if (url.pathname === '/') url.pathname = '/metrics';
  return url.href;
}

function addressesInFile(path: string): string[] {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new BenchUsageError(`Cannot read --to-file: ${error instanceof Error ? error.message : String(error)}.`);
  }
  // Excel and PowerShell can save UTF-16. The decoder drops the byte order mark.
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  const lines = new TextDecoder(encoding).decode(bytes).split(/\r\n|\r|\n/);
  const isContent = (line: string): boolean => !/^[\s,;]*(#|$)/.test(line);
  const firstAt = lines.findIndex(isContent);
  return lines.flatMap((line, at) => {
    const isHeader = at === firstAt && !line.includes('@');
    return isHeader || !isContent(line) ? [] : addressesIn(line.replace(/\s#.*/, ''), `Line ${at + 1} of ${path}`);
  });
}

/** Every word with an @ is an address. Other words, such as display names and further CSV columns, are ignored. */
function addressesIn(text: string, place: string): string[] {
  const addresses = text
    .split(/[\s,;<>"]+/)
    .filter((word) => word.includes('@'))
    .map((word) => word.replace(/^'(.*)'$/, '$1'));
  const wrong = addresses.length === 0 ? text.trim() : addresses.find((word) => !addressPattern.test(word));
  if (wrong !== undefined)
    throw new BenchUsageError(
      `${place}: "${wrong}" is not a valid address. Fix: use ASCII addresses such as ann@example.org.`,
    );
  return addresses;
}
