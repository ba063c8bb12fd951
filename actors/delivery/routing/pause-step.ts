/** Refuses the tracked mail of a paused sender. The answer is cached briefly, so a campaign does not cost a query per message. */
import { type OperationError, tryLater } from '../../../runtime/base/errors.ts';
import { type Pause, senders } from '../../tracking/senders/protocol.ts';
import type { StepContext, TrackedStep } from './tracked-steps.ts';

const cacheMs = 2_000;
const options = { principal: { kind: 'node', id: 'tracker' }, timeoutMs: 20_000 } as const;

export function pauseStep({ core, clock }: StepContext): TrackedStep {
  const cache = new Map<string, Promise<Pause | null>>();
  let clearAtMs = -Infinity;

  async function lookUp(sender: string): Promise<Pause | null> {
    try {
      return (await core.query(senders, { kind: 'sender', sender }, options))?.pause ?? null;
    } catch (error) {
      cache.delete(sender);
      throw error;
    }
  }

  return {
    async screen({ tracking: { sender, account = sender } }) {
      if (clock.monotonicMs() >= clearAtMs) {
        cache.clear();
        clearAtMs = clock.monotonicMs() + cacheMs;
      }
      let found = cache.get(sender);
      if (found === undefined) cache.set(sender, (found = lookUp(sender)));
      const pause = await found;
      if (pause !== null) throw senderPaused(account, pause);
      return [];
    },
  };
}

function senderPaused(name: string, { cause, percent }: Pause): OperationError {
  const why = {
    bounceRate: `because ${percent}% of its recipients bounced`,
    complaintRate: `because ${percent}% of its recipients complained`,
    operator: 'by an operator',
  }[cause];
  return tryLater('senderPaused', {
    problem: `Sending is paused for ${name} ${why}.`,
    fix: `ask an operator to run "ringpost sender resume ${name}".`,
  });
}
