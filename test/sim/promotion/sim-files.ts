/** `promotion.json` and `mesh.json` of one machine. A change takes time, and is on the disk some time before the process hears so. */
import type { Members, PromotionOrder } from '../../../cluster/identity/identity-files.ts';
import type { PromotionFiles } from '../../../cluster/admin/quorum-recovery/promotion-files.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { simClusterId } from '../../../library/simulator/greeter.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { Moment } from './interruptions.ts';

export class SimFiles {
  order: PromotionOrder | null = null;
  members: Members;
  readonly #dice: Dice;

  constructor({ nodesKnown }: Machine, dice: Dice) {
    const nodes = nodesKnown.map((id) => ({ id, address: '' }));
    this.members = { clusterId: simClusterId, generation: 1, role: 'joined', nodes };
    this.#dice = dice;
  }

  /** @param clock of one life: what is not done when that ends never is */
  open(clock: Clock, reached: (moment: Moment) => void): PromotionFiles {
    const sync = (): Promise<void> => new Promise((resolve) => void clock.after(this.#dice.spread(0.5, 10), resolve));
    let last = Promise.resolve();
    const change = (moment: Moment | null, to: Partial<Pick<SimFiles, 'order' | 'members'>>): Promise<void> => {
      if (moment !== null) reached(moment);
      const text = JSON.stringify(to);
      last = last.then(async () => {
        await sync();
        Object.assign(this, JSON.parse(text));
        await sync();
      });
      return last;
    };
    return {
      readOrder: () => Promise.resolve(this.order),
      writeOrder: (order) => change(order.isPrepared ? 'prepares' : 'orders', { order }),
      removeOrder: () => change('closes', { order: null }),
      writeMembers: (members) => change(members.generation > this.members.generation ? 'notes it' : null, { members }),
      orderDamaged: () => new Error('the order to promote is damaged'),
    };
  }
}
