/** Ties the effect runner to the life of a real node. A program without effects does not load the runner. */
import { nodeId, shardId } from '../runtime/base/ids.ts';
import { systemRandom } from '../runtime/base/random.ts';
import type { NodeProblem } from '../runtime/node/cluster-port.ts';
import type { Core } from '../runtime/node/core.ts';
import type { Service } from '../runtime/node/service.ts';
import type { ActorKind } from './actor-types.ts';
import { hasEffect } from './effect-rows.ts';
import type { EffectRunner, EffectRunnerOptions } from './effect-runner.ts';
import { readyEffectNames } from './ready-effects.ts';

interface EffectServiceOptions extends Pick<EffectRunnerOptions, 'clock' | 'log' | 'fatal'> {
  /** The kinds whose effects this node runs. */
  readonly kinds: readonly ActorKind[];
  readonly failed: AbortSignal;
  readonly closing: AbortSignal;
}

export async function effectService(options: EffectServiceOptions): Promise<Service> {
  const { kinds, failed, closing } = options;
  const code = kinds.length === 0 ? null : await import('./effect-runner.ts');
  let core: Core | undefined;
  let runner: EffectRunner | undefined;
  failed.addEventListener('abort', () => runner?.abort());
  const drain = (): void => runner?.drain();
  closing.addEventListener('abort', drain);

  return {
    attach(opened) {
      core = opened;
    },
    start(_api, router) {
      const { directory, engine, store, log } = core!;
      const { header } = directory;
      if (code === null || failed.aborted || closing.aborted) return;

      runner = new code.EffectRunner({
        ...options,
        node: nodeId(header.nodeId),
        shardCount: header.shardCount,
        serves: (shard) => log.serves(shard),
        random: systemRandom,
        engine,
        store,
        router,
      });
    },
    async stop() {
      closing.removeEventListener('abort', drain);
      await runner?.stop();
    },
    warnings: () => (core === undefined ? [] : effectsNotRun(core, kinds)),
  };
}

function effectsNotRun({ directory, store, log }: Core, kinds: readonly ActorKind[]): NodeProblem[] {
  const names = new Set<string>();
  for (let shard = shardId(0); shard < directory.header.shardCount; shard++) {
    if (!log.serves(shard)) continue;

    for (const { kind, name } of readyEffectNames(store, shard)) {
      if (!kinds.some((own) => own.name === kind && hasEffect(own, name))) names.add(`"${name}" of "${kind}"`);
    }
  }
  if (names.size === 0) return [];

  const what = `Effects are waiting because this node does not run them: ${[...names].join(', ')}.`;
  return [
    {
      code: 'effectsNotRun',
      what,
      cure: directory.header.isRehearsal
        ? 'none is needed, because a test cluster never runs effects.'
        : 'deploy code that defines them, and start the node without runEffects: false.',
    },
  ];
}
