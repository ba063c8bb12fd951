import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { fileLength, functionLength } from './lengths.ts';
import { lines, plant } from './plant.ts';

void test('rule: a file of 601 lines is found, one of 600 is not', () => {
  const found = plant(fileLength, { 'actors/a.ts': lines(600), 'test/b.test.ts': lines(601) });
  deepEqual(found, ['test/b.test.ts:601 has 601 lines']);
});

void test('rule: a function of 101 lines of code is found; blank lines and comments do not count, tests are free', () => {
  const long = `\nconst run = () => {\n${lines(99)}};`;
  const airy = `function run() {\n${lines(98)}\n\n// why\n/* and\n   why */\n};`;
  const found = plant(functionLength, { 'actors/long.ts': long, 'actors/airy.ts': airy, 'test/a.test.ts': long });
  deepEqual(found, ['actors/long.ts:2 a function of 101 lines']);
});
