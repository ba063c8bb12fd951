/** Restores scripts and vacation replies, and reports the redirects to an address that changes its owner. No script is edited. */
import { z } from 'zod';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { domainOfAddress, seesAddress } from '../access/scope.ts';
import { addressesAtOnceMax, filteredAccounts } from '../account/address-scan.ts';
import type { AdminContext } from '../admin-context.ts';
import { ask, query } from '../directory.ts';
import { type BackedUpRow, rowsOf } from '../life-cycle/backed-up-rows.ts';
import type { OwnerSteps, RestoreStep } from '../life-cycle/holding.ts';
import { mapBounded } from '../map-bounded.ts';
import { requireFeature } from '../require-feature.ts';

/** Returns the targets of its redirects, with and without a +detail. The compiler is loaded only if there may be any. */
async function targetsOf(source: string): Promise<string[]> {
  if (!/redirect/i.test(source)) return [];
  const { redirectTargets } = await import('../../mail/sieve/redirect-targets.ts');
  return redirectTargets(source).flatMap(({ text }) => {
    const local = text.slice(0, text.lastIndexOf('@')).toLowerCase().normalize('NFC');
    return [local, local.split('+')[0]].map((each) => `${each}@${domainOfAddress(text)}`);
  });
}

/** @param name an address or a domain */
async function reportRedirects(context: AdminContext, name: string): Promise<string[]> {
  const visible = (await filteredAccounts(context)).filter(({ address }) => seesAddress(context.caller, address));
  const notes = await mapBounded(visible, addressesAtOnceMax, async ({ address, mailboxId }) => {
    const { script } = await query(context, mailboxes.ref(mailboxId), { kind: 'filter', knownDigest: null });
    const target = (await targetsOf(script?.source ?? '')).find((one) => one === name || one.endsWith(`@${name}`));
    return target === undefined ? [] : [`The Sieve filter of ${address} still redirects mail to ${target}.`];
  });
  return notes.flat();
}

const timeMs = z.number().nullable();
const storedFilter = z.object({
  active: z.string().nullable(),
  vacation: z
    .object({ subject: z.string().nullable(), text: z.string(), fromMs: timeMs, untilMs: timeMs, days: z.number() })
    .nullable(),
});

const filterIn = (rows: readonly BackedUpRow[]) => rowsOf(rows, 'filter', storedFilter)[0]?.value;
const scriptsIn = (rows: readonly BackedUpRow[]) => rowsOf(rows, 'scriptSource', z.string());

export const scriptSteps: OwnerSteps = {
  rename: {
    effect: 'Lists the active scripts that redirect to the old address.',
    run: (context, { oldAddress }) => reportRedirects(context, oldAddress),
  },
  removeDomain: { effect: 'Lists the active scripts that redirect into the domain.', run: reportRedirects },
  restore: {
    effect: 'Restores all scripts, and activates the one that was active.',
    rows: ({ mailboxId }) => ['scriptSource', 'filter'].map((row) => ({ ...mailboxes.ref(mailboxId), prefix: [row] })),
    list: (rows) =>
      mapBounded(
        scriptsIn(rows),
        1,
        async ({ name, value }) => `script "${name}"${(await targetsOf(value)).length > 0 ? ' (with a redirect)' : ''}`,
      ),
    async run(context, { mailboxId, rows }) {
      await requireFeature(context, 'sieve');
      const mailbox = mailboxes.ref(mailboxId);
      for (const { name, value: source } of scriptsIn(rows)) {
        await ask(context, mailbox, { kind: 'putScript', name, source, activates: false });
      }
      // A damaged backup may lack the script.
      const active = (await query(context, mailbox, { kind: 'scripts' })).find(
        ({ name }) => name === filterIn(rows)?.active,
      );
      if (active !== undefined) await ask(context, mailbox, { kind: 'activateScript', name: active.name });
    },
  },
  inherited: reportRedirects,
};

export const restoreVacation: RestoreStep = {
  effect: 'Restores it with its period.',
  rows: ({ mailboxId }) => [{ ...mailboxes.ref(mailboxId), prefix: ['filter'] }],
  list: (rows) => (filterIn(rows)?.vacation == null ? [] : ['its text and period']),
  async run(context, { mailboxId, rows }) {
    await requireFeature(context, 'sieve');
    await ask(context, mailboxes.ref(mailboxId), { kind: 'setVacation', vacation: filterIn(rows)?.vacation ?? null });
  },
};
