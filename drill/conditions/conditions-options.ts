/** The command-line options of the conditions drill. */

export interface Conditions {
  /** Added to every link, half in each direction. */
  readonly roundTripMs: number;
  /** Applies to each direction. */
  readonly lossPercent: number;
  /** Real IP packets are delayed and dropped, instead of a model in the TCP proxies. */
  readonly packets: boolean;
  readonly busyLoops: number;
  /** Messages per second. */
  readonly rate: number;
  readonly messageBytes: number;
  /** Elections are allowed for this long after the last node opened its ports. */
  readonly settleSeconds: number;
  /** Cluster operations run after the load, under the same conditions. */
  readonly operations: boolean;
}

export const conditionFlags = {
  'round-trip': { type: 'string' },
  loss: { type: 'string' },
  packets: { type: 'boolean' },
  'busy-loops': { type: 'string' },
  rate: { type: 'string' },
  size: { type: 'string' },
  settle: { type: 'string' },
  operations: { type: 'boolean' },
} as const;

type Flag = keyof typeof conditionFlags;
type Values = { readonly [Name in Flag]?: string | boolean | undefined };

export const conditionsUsage = `With --round-trip, --loss or --busy-loops it injects no faults. It stops a cluster (--nodes, default 3), starts it again under
these lasting conditions, and sends mail for --minutes. It passes if all shards are served within 30 s (60 s with loss) and stay served,
99 % of the messages are accepted at the first try, there is no election after the first minute, and no message is lost or duplicated.

  --round-trip MS  delay every link by half of MS in each direction
  --loss PERCENT   lose this share of the packets in each direction
  --packets        delay and drop real IP packets instead of modelling TCP; run it under "unshare -rn" (needs python3 and ip)
  --busy-loops N   run N busy loops beside the nodes
  --rate N         messages per second (default 10)
  --size KIB       largest message in KiB, up to 100 (default 2); TCP carries little over a slow link with loss
  --settle S       allow elections for S seconds after the start (default 60)
  --operations     afterwards run cluster status, send a large message, and drain, join and leave`;

/**
 * @returns null if no condition was given
 * @throws {TypeError} naming the option that is wrong
 */
export function conditionsOf(values: Values): Conditions | null {
  if ((values['round-trip'] ?? values.loss ?? values['busy-loops']) === undefined) {
    const stray = (Object.keys(conditionFlags) as Flag[]).find((name) => values[name] !== undefined);
    if (stray !== undefined) throw new TypeError(`--${stray} requires --round-trip, --loss or --busy-loops.`);
    return null;
  }
  const number = (name: Flag, byDefault: number, min: number, max: number): number => {
    const given = String(values[name] ?? byDefault);
    if (/^\d+(\.\d+)?$/.test(given) && Number(given) >= min && Number(given) <= max) return Number(given);
    throw new TypeError(`--${name} must be a number from ${min} to ${max}, not "${given}".`);
  };
  return {
    roundTripMs: number('round-trip', 0, 0, 10_000),
    lossPercent: number('loss', 0, 0, 50),
    packets: values.packets === true,
    busyLoops: number('busy-loops', 0, 0, 500),
    rate: number('rate', 10, 1, 1_000),
    messageBytes: number('size', 2, 1, 100) * 1024,
    settleSeconds: number('settle', 60, 0, 3_600),
    operations: values.operations === true,
  };
}
