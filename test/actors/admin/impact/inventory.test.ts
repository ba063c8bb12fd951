/** Each command, setting and timer that can destroy or refuse mail, with its preview and its way back. The rows are in `slips/`. */
// Tier: heavy
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { hourMs } from '../../../../runtime/base/durations.ts';
import { openOffice, type Slip } from './slip.ts';

const slips: Slip[] = [];
for (const file of readdirSync(new URL('slips', import.meta.url))) {
  const rows: Slip[] = (await import(`./slips/${file}`)).default;
  slips.push(...rows.map((row) => ({ ...row, title: `${file.replace('.ts', '')}: ${row.title}` })));
}

for (const row of slips) {
  void test(row.title, async (t) => {
    const office = await openOffice();
    t.after(() => office.world.stop());
    const state = await row.arrange?.(office);

    assert.match(await row.preview(office, state), row.shows);
    await row.slip(office, state);
    await office.pass(hourMs);
    await row.undo(office, state);
    await row.check(office, state);
  });
}
