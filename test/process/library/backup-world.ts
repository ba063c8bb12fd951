/** Library nodes in this process whose accounts pass coins on without a pause, and the `ringpost` command beside them. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile } from 'node:child_process';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { until } from '../../../drill/harness/wait.ts';
import { type ActorNode, defineActor, type NodeOptions, startNode, type Turn } from '../../../library/runtime.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';

export const waitMs = 180_000;
const accountCount = 16;
const keys = Array.from({ length: accountCount }, (_, at) => String(at));
/** Each coin is worth a different power of 4, so a lost coin and a doubled one cannot cancel out. */
const coins = keys.map((_, at) => 4 ** at);
const total = coins.reduce((sum, coin) => sum + coin);
const traffic = { isOn: false };

function passOn(turn: Turn, coin: number): void {
  turn.tell(account, String((Number(turn.key) + 1) % accountCount), 'receive', coin);
}

/** The small coins travel by notices alone, and the others wait for a timer at each account. */
function receive(turn: Turn, coin: number): void {
  if (!traffic.isOn) turn.put('balance', (turn.get<number>('balance') ?? 0) + coin);
  else if (coin < 4 ** 4) passOn(turn, coin);
  else turn.setTimer(`${coin} ${turn.newId()}`, turn.nowMs + 100);
}

/** The mail server has a kind of the same name, whose restore step must not run. */
export const account = defineActor({
  name: 'account',
  commands: { receive },
  notices: { receive },
  timer: (turn, name): void => passOn(turn, Number.parseInt(name, 10)),
  queries: { balance: (view) => view.get<number>('balance') ?? 0 },
});

const deposit = (node: ActorNode): Promise<unknown> =>
  Promise.all(keys.map((key, at) => node.actor(account, key).ask('receive', coins[at]!, { id: 'opening' })));

export async function startTransfers(node: ActorNode): Promise<void> {
  traffic.isOn = true;
  await deposit(node);
}

export async function stopAll(...nodes: ActorNode[]): Promise<void> {
  traffic.isOn = false;
  for (const node of nodes) await node.close();
}

/** Waits until the coins have come to rest. The repeated deposits change nothing if their IDs were restored. */
export async function assertTotal(node: ActorNode): Promise<void> {
  const sum = async (): Promise<number> =>
    (await Promise.all(keys.map((key) => node.actor(account, key).query('balance')))).reduce((a, b) => a + b);
  await until('all coins have arrived', async () => (await sum()) >= total, waitMs);
  await deposit(node);
  assert.equal((await sum()).toString(4), total.toString(4));
}

export const newPath = (t: TestContext): string => join(tempDir(t), 'new');

export async function start(t: TestContext, data: string, options: Partial<NodeOptions> = {}): Promise<ActorNode> {
  const node = await startNode({ kinds: [account], data, log: () => undefined, ...options });
  atEnd(t, () => node.close());
  return node;
}

interface Screen {
  readonly out: string;
  readonly text: string;
  /** The code of the error, or null after success. */
  readonly code: string | null;
}

export function ringpost(line: string, onStart?: (child: ChildProcess) => void): Promise<Screen> {
  const words = [join(import.meta.dirname, '../../../bin/ringpost.mjs'), ...line.split(' ')];
  return new Promise((resolve) => {
    const child = execFile(process.execPath, words, { timeout: waitMs }, (error, out, err) => {
      resolve({ out, text: err + out, code: error === null ? null : (/\[(\w+)]\n$/.exec(err)?.[1] ?? 'failed') });
    });
    onStart?.(child);
  });
}

/** Checks the outcome of a command, and that it does not talk of mail. Returns its standard output. */
export async function screen(line: string, expected: string | null = null): Promise<string> {
  const { code, out, text } = await ringpost(line);
  assert.equal(code, expected, text);
  assert.doesNotMatch(text, /\b(?:mail|mailbox|message|accounts|queue|DKIM)|not recorded/i);
  return out;
}
