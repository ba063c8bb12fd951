/** `ringpost promote` as an operator gives it (`cluster/admin/cli/promote-row.ts`): the plan first, and then the word. */
import { isLacking } from '../../../cluster/admin/quorum-recovery/holdings.ts';
import type { PromotionCoordinator } from '../../../cluster/admin/quorum-recovery/promotion-coordinator.ts';
import type { PromotionWish } from '../../../cluster/admin/status/report.ts';
import { OperationError, tryLater } from '../../../runtime/base/errors.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { Interruptions } from './interruptions.ts';
import type { PromotableNodes } from './promotable-nodes.ts';

type Answer = Awaited<ReturnType<PromotionCoordinator['asked']>>;

export interface Desk {
  readonly world: SimWorld;
  readonly nodes: PromotableNodes;
  readonly interruptions: Interruptions;
  /** The nodes with mail that are left. */
  readonly heirs: readonly Machine[];
}

/** Once, on that machine. @returns what came of it, in words */
export async function promote(desk: Desk, machine: Machine): Promise<string> {
  try {
    const plan = await ask(desk, machine, { isDryRun: true });
    if ('toGeneration' in plan) return 'it is under way';
    const { fellows, shards, refusal } = plan;
    if (refusal?.text.includes('stop the witness')) stopWitness(desk.world);
    if (refusal !== null && !refusal.text.includes('--accept-loss')) return refusal.text;
    // A node that is only down would be given up with the dead. The plan shows that, and the operator says no.
    if (desk.heirs.some(({ id }) => id !== machine.id && !fellows.includes(id)))
      return 'the plan leaves out a survivor';
    desk.interruptions.reached(machine, 'is asked');
    desk.world.count('promotions asked for');
    await ask(desk, machine, { isDryRun: false, fellows, lacking: shards.filter(isLacking).length });
    return 'it is ordered';
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return error.message;
  }
}

/** The cure that the refusal names. It must also be safe where all shards are served. */
function stopWitness(world: SimWorld): void {
  const witness = world.machines[world.plan.witness!]!;
  if (!witness.hasJoined) return;
  world.tell('witnesses stopped', `${witness.id}, the witness, is stopped by the operator`);
  witness.hasJoined = false;
  world.stop(witness, 1);
}

function ask({ world, nodes }: Desk, machine: Machine, wish: PromotionWish): Promise<Answer> {
  return new Promise((resolve, reject) => {
    world.net.call(
      machine,
      (_node, settle) =>
        void nodes
          .promotionsOf(machine)
          .asked(wish)
          .then((answer) => settle({ ok: true, answer }), reject),
      (end) => (end !== 'lost' && end.ok ? resolve(end.answer as Answer) : reject(tryLater('lost', 'no answer came'))),
    );
  });
}
