/** A node with the accounts of the manual's example. */
import { startNode } from 'ringpost/runtime';
import { account } from '../../../docs/examples/accounts.ts';
import { serveCalls } from '../../../drill/harness/program-calls.ts';

const node = await startNode({ kinds: [account], ...JSON.parse(process.argv[2]!) });
serveCalls(({ key, command, query, input, id }: any) =>
  query === undefined ? node.actor(account, key).ask(command, input, { id }) : node.actor(account, key).query(query),
);
