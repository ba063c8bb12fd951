/** What a worker caches for SEARCH (facts and n-gram filters), and for SORT and THREAD. */
import { BlockMemory } from './block-memory.ts';
import { FactBlock } from './fact-block.ts';
import { OrderMemory } from './order/order-memory.ts';

export class SearchMemory extends BlockMemory<FactBlock> {
  /** Has a budget of its own, so that a text search does not evict the facts of a sorted folder. */
  readonly orders: OrderMemory;

  /** @param bytesMax for each of the two caches */
  constructor(bytesMax: number) {
    super(bytesMax, () => new FactBlock());
    this.orders = new OrderMemory(bytesMax);
  }
}
