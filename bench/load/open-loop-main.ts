/** The process of the open-loop generator. It reads its options as JSON on stdin, and prints the result as JSON. */
import { readFileSync } from 'node:fs';
import { type OpenLoopOptions, runOpenLoop } from './open-loop.ts';

const result = await runOpenLoop(JSON.parse(readFileSync(0, 'utf8')) as OpenLoopOptions);
process.stdout.write(`${JSON.stringify(result)}\n`);
