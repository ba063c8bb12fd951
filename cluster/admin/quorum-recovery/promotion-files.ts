/** What a promotion keeps outside the store. A node passes its data directory's files; the simulator passes its own. */
import {
  type Members,
  type PromotionOrder,
  promotionDamaged,
  readPromotion,
  removePromotion,
  writeMembers,
  writePromotion,
} from '../../identity/identity-files.ts';

/** Each change is on disk when it settles. One that is cut off leaves the old file or the new one. */
export interface PromotionFiles {
  /** Null: there is none. */
  readOrder(): Promise<PromotionOrder | null>;
  writeOrder(order: PromotionOrder): Promise<void>;
  removeOrder(): Promise<void>;
  writeMembers(members: Members): Promise<void>;
  /** Says where the order lies that makes no sense. */
  orderDamaged(): Error;
}

export const promotionFiles = (directory: string): PromotionFiles => ({
  readOrder: () => readPromotion(directory),
  writeOrder: (order) => writePromotion(directory, order),
  removeOrder: () => removePromotion(directory),
  writeMembers: (members) => writeMembers(directory, members),
  orderDamaged: () => promotionDamaged(directory),
});
