/** Log shipping as a node opens it, from configuration keys, with a clock that the test moves. */
import type { TestContext } from 'node:test';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { configSchema } from '../../../../app/config.ts';
import type { Environment } from '../../../../runtime/config/schema.ts';
import type { LogEntry, LogRecord } from '../../../../runtime/observe/logs/record.ts';
import { shippingOptions } from '../../../../runtime/observe/shipping/options.ts';
import type { DestinationReport } from '../../../../runtime/observe/shipping/report.ts';
import { openShipping, type Shipping } from '../../../../runtime/observe/shipping/shipping.ts';
import type { FormatContext } from '../../../../runtime/observe/shipping/destination.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { atEnd } from '../../../support/process-place.ts';
import { passing, until } from '../../../support/smtp-until.ts';

export function entry(text: string, fields: Partial<LogRecord> = {}): LogEntry {
  const record: LogRecord = { level: 'info', time: '2027-01-15T08:00:00.123Z', node: 'n1', ...fields, text };
  return { atMs: Date.parse(record.time), record, line: JSON.stringify(record) };
}

export function contextOf(
  sets: readonly string[],
  environment: Environment = {},
): FormatContext & { clock: FakeClock } {
  const { config } = configSchema.load({ sets: ['hostname=mx.example.org', ...sets], env: environment });
  return {
    ...shippingOptions(config, '1.2.3', environment)!,
    clock: new FakeClock(),
    random: systemRandom,
    environment,
  };
}

export interface ShippingWorld {
  readonly shipping: Shipping;
  readonly clock: FakeClock;
  /** What shipping itself logged. As on a node, these lines come back to it. */
  readonly lines: LogRecord[];
  /** Of the first destination. */
  readonly report: () => DestinationReport;
  /** Moves the clock, and waits until the first destination has the result of one more batch. */
  readonly attempt: (afterMs?: number) => Promise<DestinationReport>;
}

export async function shippingWorld(
  t: TestContext,
  sets: readonly string[],
  environment: Environment = {},
): Promise<ShippingWorld> {
  const context = contextOf(['log.shipping.timeoutMs=120s', ...sets], environment);
  const { clock } = context;
  const lines: LogRecord[] = [];
  const write = (fields: object, text: string): void => {
    const logged = entry(text, { ...fields });
    lines.push(logged.record);
    queueMicrotask(() => shipping.take([logged]));
  };
  const shipping = await openShipping(context, { info: write, warn: write });
  atEnd(t, () => passing(clock, shipping.close(), 100));
  const report = (): DestinationReport => shipping.report()[0]!;
  const progress = (): number => report().sent + report().failures;
  async function attempt(afterMs = 30_000): Promise<DestinationReport> {
    const before = progress();
    clock.advance(afterMs);
    await until(() => progress() > before);
    return report();
  }
  return { shipping, clock, lines, report, attempt };
}
