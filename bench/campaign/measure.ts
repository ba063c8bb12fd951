/** The two measurements of a campaign: the cost of a batch, and the delay of transactional mail behind a backlog. */
import { availableParallelism } from 'node:os';
import { settleByCpu } from '../../drill/harness/child.ts';
import { machineCpuMs } from '../../drill/harness/processes.ts';
import { pause, until } from '../../drill/harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { outboundDomain } from '../peers/outbound.ts';
import { outboundOf } from '../scenarios/outbound-round.ts';
import { costOf, syncDisks } from '../scenarios/servers.ts';
import type { Batch } from './audience.ts';
import type { Receivers } from './receivers.ts';
import type { Sender, SesSender } from './senders.ts';
import { Tally } from './tally.ts';

export interface BatchCost {
  readonly recipients: number;
  /** From the first submission until the last message and the last event have arrived. */
  readonly mailsPerSecond: number;
  readonly cpuUsPerMail: number;
  /** The largest of the samples. */
  readonly rssAnonMib: number;
  /** The share of all cores that was not the server's. It includes the client, the sink and the webhook receiver. */
  readonly othersShare: number;
  readonly repeatedEvents: number;
}

export interface Probe {
  /** From the start of the API call until the message is at the sink. */
  readonly delayMs: number;
  /** Bulk messages that were still queued when it arrived. */
  readonly passed: number;
}

const silenceMsMax = 120_000;
const sampleMs = 2_000;
const probeCount = 10;
const probeMsMax = 600_000;

/** @throws {Error} if a message or an event is refused, lost or wrong, or a message arrives twice */
export async function measureBatch(sender: Sender, receivers: Receivers, batch: Batch): Promise<BatchCost> {
  const { server } = sender;
  const tally = new Tally(batch, sender);
  receivers.tally = tally;
  const [before, machineBeforeMs, startMs] = [costOf(server), machineCpuMs(), systemClock.monotonicMs()];
  let [rssAnonBytes, sampledMs] = [0, startMs];
  const sample = (): void => {
    if (systemClock.monotonicMs() - sampledMs < sampleMs) return;
    sampledMs = systemClock.monotonicMs();
    rssAnonBytes = Math.max(rssAnonBytes, costOf(server).rssAnonBytes);
  };
  const submitted = sender.submit(batch).catch((error: Error) => void (tally.fault ??= error.message));
  await untilComplete(server.name, tally, sample);
  const tookMs = systemClock.monotonicMs() - startMs;
  const loaded = costOf(server);
  const othersMs = machineCpuMs() - machineBeforeMs - (loaded.cpuMs - before.cpuMs);
  await submitted;
  await until(`the queue of ${server.name} is empty`, () => outboundOf(server).isEmpty(), silenceMsMax, 500);
  await settleByCpu(server.rootPids);
  const cpuMs = costOf(server).cpuMs - before.cpuMs;
  requireNoFault(server.name, tally);
  await syncDisks();
  return {
    recipients: batch.count,
    mailsPerSecond: (tally.mailsExpected * 1000) / tookMs,
    cpuUsPerMail: (cpuMs * 1000) / tally.mailsExpected,
    rssAnonMib: Math.max(rssAnonBytes, loaded.rssAnonBytes) / 2 ** 20,
    othersShare: Math.max(0, othersMs / tookMs / availableParallelism()),
    repeatedEvents: tally.repeatedEvents,
  };
}

/**
 * Queues bulk mail for one paused domain, resumes it, and sends transactional messages to the same domain, one at a time.
 * The rest of the backlog stays queued.
 */
export async function measureBacklog(sender: SesSender, receivers: Receivers, batch: Batch): Promise<Probe[]> {
  const { server } = sender;
  const outbound = outboundOf(server);
  const tally = new Tally(batch, sender);
  receivers.tally = tally;
  await outbound.hold();
  await sender.submit(batch);
  await outbound.release();
  await until('the backlog begins to leave', () => tally.mails > 0, silenceMsMax);
  const probes: Probe[] = [];
  for (let i = 0; i < probeCount; i++) {
    const address = `urgent${i}@${outboundDomain(0)}`;
    const startMs = systemClock.monotonicMs();
    await sender.sendTransactional(address);
    await until(`the message to ${address} arrives`, () => receivers.arrivalsMs.has(address), probeMsMax);
    const delayMs = (receivers.arrivalsMs.get(address) ?? Number.NaN) - startMs;
    probes.push({ delayMs, passed: tally.mailsExpected - tally.mails });
  }
  await outbound.hold();
  requireNoFault(server.name, tally);
  return probes;
}

async function untilComplete(name: string, tally: Tally, sample: () => void): Promise<void> {
  let [missing, changedMs] = [tally.missing, systemClock.monotonicMs()];
  while (tally.missing > 0) {
    requireNoFault(name, tally);
    const nowMs = systemClock.monotonicMs();
    if (tally.missing < missing) [missing, changedMs] = [tally.missing, nowMs];
    if (nowMs - changedMs > silenceMsMax) {
      const mails = tally.mailsExpected - tally.mails;
      throw new Error(
        `${name}: ${mails} messages and ${missing - mails} events are missing, and none came for ${silenceMsMax / 1000} s`,
      );
    }
    sample();
    await pause(20);
  }
}

function requireNoFault(name: string, { fault }: Tally): void {
  if (fault !== undefined) throw new Error(`${name}: ${fault}`);
}
