/**
 * Measures delivery pauses. One client per mailbox always has a message in flight, and retries until it is accepted.
 *
 * A pause lasts from the first attempt to the 250, and an ongoing pause counts too. These messages are in the ledger like
 * all others.
 */
import { awakeMs } from '../harness/awake.ts';
import { pause, until } from '../harness/wait.ts';
import { inTurn, Probe } from '../cluster/failover.ts';
import type { SendRecords, Endpoint } from '../cluster/sending.ts';
import type { DrillMail } from '../mails.ts';

/** Between two mails to a mailbox. */
const thinkMs = 250;
const servedMsMax = 120_000;

export interface WatchOptions {
  readonly boxes: readonly string[];
  /** Asked for each connection. */
  readonly endpoints: () => readonly Endpoint[];
  readonly makeMail: (box: string) => DrillMail;
  readonly books: SendRecords;
}

/** From when a mail was handed in until it was taken. */
interface Wait {
  readonly fromMs: number;
  readonly toMs: number;
  /** What put it off, oldest first. */
  readonly told: readonly string[];
}

export interface Pause {
  readonly ms: number;
  readonly box: string;
  readonly told: readonly string[];
}

export class PauseMonitor {
  readonly #o: WatchOptions;
  readonly #waits = new Map<string, Wait[]>();
  /** Box -> since when its mail is on its way, and what it was told. */
  readonly #open = new Map<string, { readonly fromMs: number; readonly told: string[] }>();
  readonly #clients: Promise<void>[];
  #isOn = true;
  /** Answers that nothing excuses. */
  readonly wrong: string[] = [];

  constructor(options: WatchOptions) {
    this.#o = options;
    this.#clients = options.boxes.map((box, i) => this.#watch(box, i));
  }

  async end(): Promise<void> {
    this.#isOn = false;
    await Promise.all(this.#clients);
  }

  /** The longest pause of each of these mailboxes since then. */
  pausesSince(sinceMs: number, boxes = this.#o.boxes): Pause[] {
    const nowMs = awakeMs();
    return boxes.map((box) => {
      const open = this.#open.get(box);
      const waits = [...(this.#waits.get(box) ?? []), ...(open === undefined ? [] : [{ ...open, toMs: nowMs }])];
      const pauses = waits.map(({ fromMs, toMs, told }) => ({ ms: toMs - Math.max(fromMs, sinceMs), box, told }));
      return longest([{ ms: 0, box, told: [] }, ...pauses]);
    });
  }

  /** Until every mailbox has taken a mail that was handed in after now. */
  async allServed(): Promise<void> {
    const sinceMs = awakeMs();
    const isServed = (box: string): boolean => (this.#waits.get(box)?.at(-1)?.fromMs ?? 0) >= sinceMs;
    await until('every mailbox accepts mail', () => this.#o.boxes.every(isServed), servedMsMax);
  }

  async #watch(box: string, first: number): Promise<void> {
    const waits: Wait[] = [];
    this.#waits.set(box, waits);
    const endpoint = inTurn(this.#o.endpoints, first);
    while (this.#isOn) {
      const probe = new Probe({ endpoint, mail: this.#o.makeMail(box), books: this.#o.books });
      await probe.prepare();
      const open = this.#open.get(box) ?? { fromMs: awakeMs(), told: [] };
      this.#open.set(box, open);
      const { isServed, wrong, told } = await probe.run();
      this.wrong.push(...wrong);
      open.told.push(...told);
      // One that was given up is followed by another, and the pause goes on.
      if (!isServed) continue;
      this.#open.delete(box);
      waits.push({ ...open, toMs: awakeMs() });
      await pause(thinkMs);
    }
  }
}

export const longest = (pauses: readonly Pause[]): Pause =>
  pauses.reduce((most, each) => (each.ms > most.ms ? each : most));
