/**
 * A stand-in for a cluster that can be told to be wrong: it shows that the drill sees it. Its "nodes" share one directory, so
 * it is sound for nothing, and has no mesh behind its port.
 *
 * Faults: `early` and `doubles` (`fake-program.ts`), `lags` (the second node does not show the last mail), `refuses` (550 for one
 * known recipient in ten), `dies` (the third node ends by itself at its tenth mail).
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { answerWords, faults, portOf, positionals, print, serve, values } from './fake-program.ts';
import { FakeStore } from './fake-store.ts';

interface Own {
  readonly id: string;
  readonly shared: string;
}

const shardCount = 256;
const dataDir = values.data ?? '';
const ownPath = join(dataDir, 'own');

function makeNode(shared: string): void {
  mkdirSync(dataDir, { recursive: true });
  writeFileSync(ownPath, JSON.stringify({ id: values.node ?? '', shared } satisfies Own));
  new FakeStore(shared).append('nodes', values.node);
}

function startNode(id: string, store: FakeStore): void {
  let known = 0;
  let taken = 0;
  store.append('pids', [id, process.pid]);
  createServer((socket) => void socket.on('error', () => undefined)).listen(portOf('mesh.listen'), '127.0.0.1');
  serve({
    boxOf: (address) => (faults.has('refuses') && ++known % 10 === 0 ? undefined : store.boxOf(address)),
    keep(mail) {
      store.keep(mail);
      if (faults.has('dies') && id === 'n3' && ++taken === 10) process.exit(3);
    },
  });
}

function isAlive(id: string, store: FakeStore): boolean {
  const pid = new Map(store.lines<[string, number]>('pids')).get(id);
  try {
    return pid !== undefined && process.kill(pid, 0);
  } catch {
    // No such process.
    return false;
  }
}

function answerAsNode(words: string): void {
  const { id, shared } = JSON.parse(readFileSync(ownPath, 'utf8')) as Own;
  const store = new FakeStore(shared, { keepsResends: faults.has('doubles') });
  const ids = store.lines<string>('nodes');
  if (words === 'mailbox list' && faults.has('lags') && id === 'n2')
    return print(store.list(positionals[2] ?? '').slice(0, -1));
  switch (words) {
    case 'start':
      return startNode(id, store);
    case 'token create':
      return void process.stdout.write(`${shared}\n`);
    case 'cluster status':
      return print({
        nodes: ids.map((each) => ({ id: each, alive: isAlive(each, store) })),
        shards: { total: shardCount, served: shardCount, atGoal: shardCount },
      });
    case 'cluster leaders':
      return print(Array.from({ length: shardCount }, (_, shard) => ({ shard, leader: ids[shard % ids.length] })));
    default:
      return answerWords(store);
  }
}

if (positionals[0] === 'init') makeNode(join(dataDir, 'shared'));
else if (positionals[0] === 'join') makeNode(values.token ?? '');
else answerAsNode(positionals.slice(0, 2).join(' '));
