import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CliIo } from '../../../runtime/cli/io.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import { FakeClock } from '../../support/fake-clock.ts';

function drawn(isErrTerminal: boolean, share: number | null): string {
  let text = '';
  const err = (part: string): void => {
    text += part;
  };
  startProgress({ isErrTerminal, err, environment: {} } as CliIo, new FakeClock(), 'shards done', true).report(
    64,
    share,
  );
  return text;
}

void test('progress has a bar on a terminal, where the whole is known; a log gets plain lines', () => {
  assert.match(drawn(true, 0.25), /\[#{5}-{15}\] 64 shards done \(25 %\)/);
  assert.doesNotMatch(drawn(true, null), /[#%]/);
  assert.match(drawn(false, 0.25), /^64 shards done \(25 %\).*\n$/);
});
