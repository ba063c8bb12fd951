/** Formats records as RFC 5424 messages. The fields are structured data, and the text is the message. */
import { unsafeCharacters } from '../../../base/safe-text.ts';
import type { LogRecord, RecordLevel } from '../../logs/record.ts';
import { readPem } from '../credentials.ts';
import { type Destination, type FormatContext, isExtraField, textOf } from '../destination.ts';
import { hostOf, syslogFacilities } from '../options.ts';
import { SyslogConnection } from '../syslog-connection.ts';

/** RFC 5424 §6.2.1. */
const severities: Readonly<Record<RecordLevel, number>> = { trace: 7, debug: 7, info: 6, warn: 4, error: 3, fatal: 2 };
/** The size that every receiver should accept (RFC 5426 §3.2). */
const datagramBytesMax = 2048;
const truncatedParameter = ' truncated="true"';

export function syslogDestination({ keys: { syslog: keys }, hostname, clock }: FormatContext): Destination {
  const url = new URL(keys.url);
  const { protocol } = url;
  const isDatagram = protocol === 'udp:';
  const port = Number(url.port || (protocol === 'tls:' ? 6514 : 514));
  const bytesMax = isDatagram ? Math.min(keys.messageBytesMax, datagramBytesMax) : keys.messageBytesMax;
  const facility = syslogFacilities[keys.facility];
  return {
    address: `${protocol}//${url.hostname}:${port}`,
    encode({ record }) {
      const { time, level, text, event } = record;
      const messageId = typeof event === 'string' && /^[!-~]{1,32}$/.test(event) ? event : '-';
      const header = `<${facility * 8 + severities[level]}>1 ${time} ${hostname} ringpost ${process.pid} ${messageId}`;
      const head = `${header} [${keys.structuredDataId}`;
      const parameters = parametersOf(record);
      let message = `${head}${parameters.join('')}] ${messageOf(text)}`;
      if (Buffer.byteLength(message) > bytesMax) message = shortened(head, parameters, messageOf(text), bytesMax);
      // Octet counting (RFC 6587 §3.4.1).
      return Buffer.from(isDatagram ? message : `${Buffer.byteLength(message)} ${message}`);
    },
    async open() {
      const ca = await readPem('log.syslog.caFile', keys.caFile);
      const cert = await readPem('log.syslog.certificate', keys.certificate);
      const key = await readPem('log.syslog.key', keys.key);
      return new SyslogConnection({ protocol, host: hostOf(url), port, tls: { ca, cert, key }, clock });
    },
  };
}

function parametersOf(record: LogRecord): string[] {
  const parameters: string[] = [];
  for (const name in record) {
    const value = record[name];
    if (!isExtraField(name, value)) continue;
    parameters.push(` ${parameterName(name)}="${parameterValue(textOf(value))}"`);
  }
  return parameters;
}

const parameterName = (name: string): string =>
  /^\w{1,32}$/.test(name) ? name : name.replaceAll(/[^!-~]|[="\]]/g, '_').slice(0, 32) || '_';

/** Escapes as RFC 5424 §6.3.3 requires. */
const parameterValue = (value: string): string =>
  /["\\\]]|[^ -~]/.test(value) ? withoutControls(value.replaceAll(/["\\\]]/g, '\\$&')) : value;

/** A line feed from a client must not start a new line in the files of the receiver. */
const withoutControls = (text: string): string => text.replaceAll(unsafeCharacters, ' ');

/** RFC 5424 §6.4 requires a byte order mark before UTF-8. ASCII goes without one, since many receivers show it. */
const messageOf = (text: string): string => (/^[ -~]*$/.test(text) ? text : `\uFEFF${withoutControls(text)}`);

/** Leaves out the parameters that do not fit and cuts the text, so that the message stays well-formed. */
function shortened(head: string, parameters: readonly string[], text: string, bytesMax: number): string {
  let freeBytes = bytesMax - Buffer.byteLength(`${head}${truncatedParameter}] `);
  const reservedBytes = Math.min(Buffer.byteLength(text), freeBytes / 2);
  const kept = parameters.filter((parameter) => {
    const sizeBytes = Buffer.byteLength(parameter);
    if (sizeBytes > freeBytes - reservedBytes) return false;
    freeBytes -= sizeBytes;
    return true;
  });
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(freeBytes));
  return `${head}${kept.join('')}${truncatedParameter}] ${text.slice(0, read)}`;
}
