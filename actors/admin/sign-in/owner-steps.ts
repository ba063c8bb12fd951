/** Erases what the sign-in actor has for a removed account, and restores what protected it. */
import { z } from 'zod';
import { accounts } from '../../directory/account/protocol.ts';
import { accessControlFeature } from '../../directory/operators/protocol.ts';
import { blockedUser, signInOf, type StoredFactors } from '../../directory/sign-in/protocol.ts';
import { ask, query } from '../directory.ts';
import { type BackedUpRow, rowsOf } from '../life-cycle/backed-up-rows.ts';
import { type OwnerSteps, type RestoreStep, runIfOn } from '../life-cycle/holding.ts';
import { requireFeature } from '../require-feature.ts';
import { alignAppPasswords } from './users.ts';

const refOf = (accountId: string) => signInOf({ realm: 'account', id: accountId });

const [text, number] = [z.string(), z.number()];
const storedTotp = z.object({ key: z.hex(), usedStep: number, createdMs: number });
/** Loose, so that the marks against a replay are kept. */
const storedPasskey = z.looseObject({
  id: text,
  publicKey: text,
  counter: number,
  transports: z.array(text),
  rpId: text,
  label: text,
  createdMs: number,
  lastUsedMs: number.nullable(),
});

const factorsIn = (rows: readonly BackedUpRow[]): StoredFactors => ({
  totp: rowsOf(rows, 't', storedTotp)[0]?.value ?? null,
  passkeys: rowsOf(rows, 'p', z.array(storedPasskey))[0]?.value ?? [],
  recoveryHashes: rowsOf(rows, 'r', z.array(text))[0]?.value ?? [],
});

export const secondFactorSteps: OwnerSteps = {
  remove: {
    effect: 'Deletes them, with all sessions and links.',
    run: runIfOn(accessControlFeature, async (context, { accountId }) => {
      await ask(context, refOf(accountId), { kind: 'erase' });
    }),
  },
  restore: {
    effect: 'Restores them with the recovery codes.',
    rows: ({ accountId }) => ['p', 'r', 't'].map((row) => ({ ...refOf(accountId), prefix: [row] })),
    list(rows) {
      const { totp, passkeys } = factorsIn(rows);
      return [...(totp === null ? [] : ['authenticator app']), ...passkeys.map(({ label }) => `passkey "${label}"`)];
    },
    async run(context, { accountId, rows }) {
      await requireFeature(context, '0.2.0');
      const factors = await ask(context, refOf(accountId), { kind: 'restoreFactors', ...factorsIn(rows) });
      await alignAppPasswords(context.core, await query(context, accounts.ref(accountId), { kind: 'facts' }), factors);
    },
  },
};

const identitiesIn = (rows: readonly BackedUpRow[]) => rowsOf(rows, 'i', z.object({ issuer: text, user: text }));

export const restoreIdentity: RestoreStep = {
  effect: 'Restores the binding or the block, so that no other user of the provider gets the account.',
  rows: ({ accountId }) => [{ ...refOf(accountId), prefix: ['i'] }],
  list: (rows) => identitiesIn(rows).map(({ value: { user } }) => (user === blockedUser ? 'blocked' : `user ${user}`)),
  async run(context, { accountId, rows }) {
    await requireFeature(context, accessControlFeature);
    for (const { value } of identitiesIn(rows))
      await ask(context, refOf(accountId), { kind: 'bindIdentity', ...value });
  },
};
