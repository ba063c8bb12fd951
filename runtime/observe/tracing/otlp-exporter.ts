/**
 * Converts span records with the OpenTelemetry SDK, and sends them as OTLP over HTTP. Only the export thread loads this file.
 *
 * The SDK itself reads the OTEL_* variables for the timeout, compression, certificates and resource attributes.
 */
import { readFile } from 'node:fs/promises';
import type { Agent } from 'node:http';
import { ROOT_CONTEXT, SpanKind, SpanStatusCode, TraceFlags, trace } from '@opentelemetry/api';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { defaultResource, detectResources, envDetector, resourceFromAttributes } from '@opentelemetry/resources';
import { type ReadableSpan, TracerProvider } from '@opentelemetry/sdk-trace';
import { createAgent } from '../../http/agent.ts';
import { proxyFor } from '../../http/proxy.ts';
import type { OtlpTarget } from './otlp-target.ts';
import type { SpanRecord } from './span.ts';

export interface ExporterConfig {
  readonly target: OtlpTarget;
  readonly node: string;
  readonly hostname: string;
  readonly version: string;
}

const kinds = {
  internal: SpanKind.INTERNAL,
  server: SpanKind.SERVER,
  client: SpanKind.CLIENT,
  consumer: SpanKind.CONSUMER,
} as const;

/** Returns a function that sends one request, and gives null or the reason why it failed. */
export function otlpExporter(config: ExporterConfig): (records: readonly SpanRecord[]) => Promise<string | null> {
  const convert = spanConverter(config);
  const url = new URL(config.target.url);
  const proxy = proxyFor(url);
  const route = proxy === null ? {} : { httpAgentOptions: () => proxyAgent(url, proxy) };
  const exporter = new OTLPTraceExporter({ url: config.target.url, headers: { ...config.target.headers }, ...route });
  return (records) =>
    new Promise((resolve) => {
      exporter.export(records.map(convert), ({ error }) => resolve(error === undefined ? null : reasonOf(error)));
    });
}

/** The SDK applies its certificate variables only to its own agent. Like the SDK, this ignores a file that cannot be read. */
async function proxyAgent(url: URL, proxy: URL): Promise<Agent> {
  const read = async (name: string): Promise<Buffer | undefined> => {
    const path = process.env[`OTEL_EXPORTER_OTLP_TRACES_${name}`] || process.env[`OTEL_EXPORTER_OTLP_${name}`];
    return path ? await readFile(path).catch(() => undefined) : undefined;
  };
  const [ca, cert, key] = await Promise.all(['CERTIFICATE', 'CLIENT_CERTIFICATE', 'CLIENT_KEY'].map(read));
  return createAgent(url, proxy, { keepAlive: true, tls: { ca, cert, key } });
}

function spanConverter({ node, hostname, version }: ExporterConfig): (record: SpanRecord) => ReadableSpan {
  const own = resourceFromAttributes({
    'service.name': 'ringpost',
    'service.version': version,
    'service.instance.id': node,
    'host.name': hostname,
  });
  // The ids were chosen when the span started, because its children needed them.
  let current: SpanRecord;
  let ended: ReadableSpan;
  const done = (): Promise<void> => Promise.resolve();
  const tracer = new TracerProvider({
    resource: defaultResource()
      .merge(own)
      .merge(detectResources({ detectors: [envDetector] })),
    idGenerator: { generateTraceId: () => current.traceId, generateSpanId: () => current.spanId },
    spanProcessors: [{ onStart: () => undefined, onEnd: (span) => (ended = span), forceFlush: done, shutdown: done }],
  }).getTracer('ringpost', version);
  return (record) => {
    current = record;
    const { traceId, parentId: spanId, name, kind, attributes, error } = record;
    const traceFlags = TraceFlags.SAMPLED;
    const parent = spanId === null ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, { traceId, spanId, traceFlags });
    const span = tracer.startSpan(name, { kind: kinds[kind], attributes, startTime: timeOf(record.startMs) }, parent);
    if (error !== null)
      span.setAttribute('error.type', error).setStatus({ code: SpanStatusCode.ERROR, message: error });
    span.end(timeOf(Math.max(record.startMs, record.endMs)));
    return ended;
  };
}

/** The SDK would take a plain number from before the start of this thread for a monotonic time. */
const timeOf = (ms: number): [number, number] => [Math.floor(ms / 1_000), Math.floor((ms % 1_000) * 1e6)];

/** The response of a receiver is left out, because it may repeat a header. */
function reasonOf(error: Error & { readonly code?: unknown }): string {
  if (typeof error.code === 'number') return `HTTP status ${error.code}`;
  return typeof error.code === 'string' ? error.code : error.message;
}
