/** A node with the workflow of the `actors` scenario, which also runs its callers. */
import { defineEffect, defineWorkflow, startNode, workflowRun } from '../../library/runtime.ts';
import { serveRuns } from './workflow-runs.ts';

const counting = defineWorkflow({
  name: 'count',
  steps: { add: defineEffect({ concurrency: 1_000, run: (count: number) => count + 1 }) },
  async run(flow, steps: number) {
    let count = 0;
    for (let step = 0; step < steps; step++) count = await flow.step('add', count);
    return count;
  },
});

const node = await startNode({ kinds: [counting], ...(JSON.parse(process.argv[2] ?? '') as { data: string }) });
serveRuns(async (id, steps) => {
  const run = workflowRun(node, counting, id);
  await run.start(steps);
  return await run.result();
});
