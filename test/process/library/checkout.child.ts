/** A node with the order workflow of the manual, and one whose branch fails before it is awaited. */
import { ActorError, defineWorkflow, startNode, workflowRun } from 'ringpost/runtime';
import { checkout, stock } from '../../../docs/examples/checkout.ts';
import { serveCalls } from '../../../drill/harness/program-calls.ts';

const careless = defineWorkflow({
  name: 'careless',
  async run(flow) {
    const branch = flow.sleep(1).then(() => Promise.reject(new ActorError('early', 'The branch failed.')));
    await flow.sleep(50);
    await branch;
  },
});

const node = await startNode({ kinds: [checkout, stock, careless], ...JSON.parse(process.argv[2]!) });
const tea = node.actor(stock, 'tea');
serveCalls(({ id, call, args }: any) => {
  if (id === undefined) return call === 'left' ? tea.query('left') : tea.ask('add', args[0], { id: 'delivery' });
  return (workflowRun(node, (id === 'careless' ? careless : checkout) as never, id) as any)[call](...args);
});
