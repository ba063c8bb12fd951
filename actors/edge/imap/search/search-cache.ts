/** What a worker caches for SEARCH (facts and n-gram filters), and for SORT and THREAD. */
import { BlockCache } from './block-cache.ts';
import { FactBlock } from './fact-block.ts';
import { OrderCache } from './order/order-cache.ts';

export class SearchCache extends BlockCache<FactBlock> {
  /** Has a budget of its own, so that a text search does not evict the facts of a sorted folder. */
  readonly orders: OrderCache;

  /** @param bytesMax for each of the two caches */
  constructor(bytesMax: number) {
    super(bytesMax, () => new FactBlock());
    this.orders = new OrderCache(bytesMax);
  }
}
