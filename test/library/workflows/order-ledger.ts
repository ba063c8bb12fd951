/** The outside services of the manual's order workflow, and what must hold for them once all orders have ended. */
import assert from 'node:assert/strict';
import type { RunState } from '../../../library/runtime.ts';

export type Service = 'charge' | 'refund' | 'ship';

export class OrderLedger {
  /** The requests that the services have ignored, because they had seen the key. */
  repeats = 0;
  readonly #keys = new Set<string>();
  readonly #done = new Map<string, [Service, unknown][]>();

  /** Returns null for a declined card. Odd amounts are declined. */
  serve(service: Service, order: string, input: unknown, key: string): string | null {
    if (service === 'charge' && (input as number) % 2 === 1) return null;

    if (this.#keys.has(key)) this.repeats++;
    else this.#done.set(order, [...(this.#done.get(order) ?? []), [service, input]]);
    this.#keys.add(key);
    return `${service} of ${order}`;
  }

  /** Returns the name of the order's course. */
  check({ id, status, error }: RunState, cents: number): string {
    const done = this.#done.get(id) ?? [];
    const charge = ['charge', cents];
    const refunded = [charge, ['refund', `charge of ${id}`]];
    const courses: Record<string, unknown[]> = {
      completed: [charge, ['ship', `parcel of ${id}`]],
      'failed declined': [],
      'failed soldOut': [],
      'failed notPacked': refunded,
      'cancelled runCancelled': done.length === 0 ? [] : refunded,
    };

    const course = error === undefined ? status : `${status} ${error.code}`;
    assert.deepEqual(done, courses[course], `${id} is ${course}, but the services did ${JSON.stringify(done)}`);
    return status === 'cancelled' && done.length > 0 ? 'refunded' : course;
  }
}
