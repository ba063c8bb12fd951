import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { type AdminRow, adminRow } from '../../../runtime/admin/admin-row.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import { commandFor, pages } from '../../../runtime/cli/endpoint-calls.ts';
import type { Input } from '../../../runtime/cli/input.ts';

const letterList = adminRow({
  name: 'letter-list',
  permission: 'letter.read',
  summary: 'List the letters of a word',
  args: z.strictObject({ word: z.string(), after: z.int().nullable() }),
  async run(_context, { word, after }) {
    const at = after === null ? 0 : after + 1;
    return { letter: word.charAt(at), next: at + 1 < word.length ? at : null };
  },
});

function fakeCli(printed: unknown[] = []): Cli {
  return {
    node: { call: (row: AdminRow, args: unknown) => row.handle(null as never, args, new Uint8Array(0)) },
    print: async (value, human) => void printed.push(value, human(value)),
  } as Cli;
}

void test('a one-call command has the permission and summary of its endpoint, and prints the answer', async () => {
  const command = commandFor(letterList, {
    name: 'letter first',
    examples: ['ringpost letter first ring'],
    request: (input) => ({ word: input.argument('word'), after: null }),
    text: ({ letter }, input) => `${input.argument('word')} starts with ${letter}.`,
  });
  assert.deepEqual([command.permission, command.summary, command.needs], ['letter.read', letterList.summary, 'node']);

  const printed: unknown[] = [];
  await command.run(fakeCli(printed), { argument: () => 'ring' } as unknown as Input);
  assert.deepEqual(printed, [{ letter: 'r', next: 0 }, 'ring starts with r.']);
});

void test('each page is requested with the same arguments and the last cursor', async () => {
  const letters = await Array.fromAsync(pages(fakeCli(), letterList, { word: 'ring' }), ({ letter }) => letter);
  assert.deepEqual(letters, ['r', 'i', 'n', 'g']);
});
