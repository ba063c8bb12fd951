/** Tries to join at each address that the seeds stand for, until a member admits the node or refuses it permanently. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { backoffMs, sleep } from '../../../runtime/base/waiting.ts';

export interface SeedJoinOptions<Joined> {
  readonly seeds: readonly string[];
  readonly lookUp: (seed: string) => Promise<readonly string[]>;
  /** Must be safe to repeat. */
  readonly join: (address: string) => Promise<Joined>;
  readonly clock: Clock;
  readonly tell: (text: string) => void;
  /** Ends the attempts after this time. The error gets the latest reasons. */
  readonly deadline?: { readonly afterMs: number; readonly error: (reasons: string) => OperationError };
}

const retryMsMin = 250;
const retryMsMax = 5_000;
const repeatNoticesMs = 60_000;
/** A token that was created on a stopped node becomes valid shortly after that node has begun to answer. */
const unknownTokenMsMax = 30_000;

/** These errors concern one address. Seeds can be stale, and usually include the joining node itself. */
const addressCodes: ReadonlySet<string> = new Set(['notAMember', 'otherCluster', 'meshAddressShared']);

/** Has no time limit by default, because the other nodes may start much later. @throws {OperationError} a permanent refusal */
export async function joinThroughSeeds<Joined>(options: SeedJoinOptions<Joined>): Promise<Joined> {
  const { join, clock, deadline } = options;
  const tellOnce = reporter(options);
  const startedMs = clock.monotonicMs();
  let tokenUnknownSinceMs: number | undefined;
  const isWorthRetrying = ({ code, transient }: OperationError): boolean => {
    if (code !== 'tokenUnknown') return transient || addressCodes.has(code);
    tokenUnknownSinceMs ??= clock.monotonicMs();
    return clock.monotonicMs() - tokenUnknownSinceMs < unknownTokenMsMax;
  };
  for (let delayMs = retryMsMin; ; delayMs = backoffMs(delayMs, 1, retryMsMax)) {
    const reasons: string[] = [];
    const report = (reason: string): void => {
      reasons.push(reason);
      tellOnce(reason);
    };
    for (const address of await addressesOf(options, report)) {
      try {
        return await join(address);
      } catch (error) {
        if (!(error instanceof OperationError) || !isWorthRetrying(error)) throw error;
        report(error.code === 'meshAddressShared' ? `${address} is this node.` : error.data.text);
      }
    }
    if (deadline !== undefined && clock.monotonicMs() - startedMs >= deadline.afterMs)
      throw deadline.error(reasons.join(' '));
    await sleep(clock, delayMs);
  }
}

async function addressesOf(
  { seeds, lookUp }: Pick<SeedJoinOptions<unknown>, 'seeds' | 'lookUp'>,
  report: (reason: string) => void,
): Promise<ReadonlySet<string>> {
  const lookups = seeds.map(async (seed) => {
    try {
      const addresses = await lookUp(seed);
      if (addresses.length === 0) report(`${seed} lists no node.`);
      return addresses;
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      report(error.data.text);
      return [];
    }
  });
  return new Set((await Promise.all(lookups)).flat());
}

/** Reports each reason once a minute. */
function reporter({ clock, tell }: Pick<SeedJoinOptions<unknown>, 'clock' | 'tell'>): (reason: string) => void {
  const reported = new Set<string>();
  let sinceMs = clock.monotonicMs();
  return (reason) => {
    if (clock.monotonicMs() - sinceMs >= repeatNoticesMs) {
      reported.clear();
      sinceMs = clock.monotonicMs();
    }
    if (!reported.has(reason)) tell(`Waiting to join. ${reason}`);
    reported.add(reason);
  };
}
