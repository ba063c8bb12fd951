/**
 * The blocked senders of the user's own account. Their mail goes to Junk, and gets no vacation reply and no forward by a filter.
 *
 * They are in a Sieve script of their own, so they use none of the builder's rules. It is either the active script, or the active one
 * includes it first. A script that the user wrote gets that line only on request. Each change is conditional on the state of all scripts.
 */
import { z } from 'zod';
import { errorData, refused } from '../../../../runtime/base/errors.ts';
import { query } from '../../../admin/directory.ts';
import { requireFeature } from '../../../admin/require-feature.ts';
import { compileStored } from '../../../delivery/filter/included-scripts.ts';
import { ScriptStore } from '../../../delivery/filter/script-store.ts';
import { limits } from '../../../mail/sieve/limits.ts';
import { mailboxes } from '../../../user-data/mailbox/protocol.ts';
import { type OwnContext, ownEndpoint } from './endpoint.ts';
import {
  blockedOfScript,
  blockScriptName,
  rulesOfScript,
  scriptOfBlocked,
  scriptOfRules,
  withBlocksIncluded,
} from './filter-script.ts';
import { currentForward } from './forwarding.ts';
import type { Blocks } from './shapes.ts';

export const blockedMax = 1_000;
/** Leaves most of the limit on included scripts to the user's own. */
const scriptBytesMax = 64 * 1024;
const attemptsMax = 10;

interface StoredBlocks {
  readonly addresses: readonly string[];
  readonly active: { readonly name: string; readonly source: string } | null;
  readonly isApplied: boolean;
}

/** @throws {OperationError} `blocksEdited` */
async function storedBlocks({ core, account, principal }: OwnContext, store: ScriptStore): Promise<StoredBlocks> {
  const scripts = await store.list();
  const addresses = scripts.some(({ name }) => name === blockScriptName)
    ? blockedOfScript(await store.get(blockScriptName))
    : [];
  if (addresses === null) {
    throw refused('blocksEdited', {
      problem: `The Sieve script "${blockScriptName}" was written or edited elsewhere, so it is not changed here.`,
      fix: 'edit the script in your mail client, or rename it there.',
    });
  }
  const name = scripts.find(({ isActive }) => isActive)?.name;
  if (name === undefined) return { addresses, active: null, isApplied: false };
  const active = { name, source: await store.get(name) };
  if (name === blockScriptName) return { addresses, active, isApplied: true };
  const { script } = await compileStored({ core, options: { principal } }, account.mailboxId, active);
  return { addresses, active, isApplied: script?.includes.has(blockScriptName) === true };
}

/** @throws {OperationError} `blocksEdited` */
export const areBlocksApplied = async (context: OwnContext, store: ScriptStore): Promise<boolean> =>
  (await storedBlocks(context, store)).isApplied;

const ownScriptOf = ({ active }: StoredBlocks): string | null =>
  active === null || active.name === blockScriptName || rulesOfScript(active.source) !== null ? null : active.name;

async function blockState(context: OwnContext): Promise<Blocks> {
  const store = new ScriptStore(context.core, context.account.mailboxId, { principal: context.principal });
  const [stored, forward] = await Promise.all([storedBlocks(context, store), currentForward(context)]);
  const { addresses, isApplied } = stored;
  return { addresses, isApplied, ownScript: ownScriptOf(stored), isForwarded: forward !== null };
}

/** Runs `change` again if a script has changed since it was read. */
async function changeBlocks(
  context: OwnContext,
  change: (store: ScriptStore, before: StoredBlocks) => Promise<void>,
): Promise<Blocks> {
  await requireFeature(context, '0.2.0');
  const { core, account, principal } = context;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const state = await query(context, mailboxes.ref(account.mailboxId), { kind: 'emailState', viewer: null });
    const guard = {
      ifInState: state?.own?.filters.scripts ?? null,
      note: ({ newState }: { readonly newState: string }): void => void (guard.ifInState = newState),
    };
    const store = new ScriptStore(core, account.mailboxId, { principal }, guard);
    try {
      await change(store, await storedBlocks(context, store));
      return await blockState(context);
    } catch (error) {
      if (!['stateMismatch', 'noSuchScript'].includes(errorData(error).code)) throw error;
    }
  }
  throw scriptsChanged();
}

const scriptsChanged = () =>
  refused('filtersChanged', {
    problem: 'Your filters were changed in another window or in a mail client.',
    fix: 'try again.',
  });

/** Makes the active script include the blocks. It never activates other filters: an operator may have turned them off. */
async function includeBlocks(store: ScriptStore, { name, source }: NonNullable<StoredBlocks['active']>): Promise<void> {
  const rules = rulesOfScript(source);
  const changed = rules === null ? withBlocksIncluded(source) : scriptOfRules(rules, true);
  if (Buffer.byteLength(changed) > limits.scriptBytes) {
    throw refused('tooManyFilters', {
      problem: 'Your filters are too long to add the blocked senders.',
      fix: 'remove a filter first.',
    });
  }
  await store.put(name, changed);
}

/** @param applies also makes the blocks take effect. The include comes first, so an interruption leaves no block without effect. */
async function save(store: ScriptStore, before: StoredBlocks, addresses: readonly string[], applies: boolean) {
  const { active, isApplied } = before;
  const source = scriptOfBlocked(addresses);
  if (
    addresses.length > before.addresses.length &&
    (addresses.length > blockedMax || Buffer.byteLength(source) > scriptBytesMax)
  ) {
    throw refused('tooManyFilters', {
      problem: 'Your list of blocked senders is full.',
      fix: 'unblock some senders in the settings, or use a filter for their domain.',
    });
  }
  if (applies && !isApplied && active !== null) await includeBlocks(store, active);
  await store.put(blockScriptName, source, { activates: applies && active === null });
}

/** Sieve compares only ASCII letters without their case. */
const sender = z
  .string()
  .trim()
  .max(254)
  .regex(/^[^\p{Cc}\p{Cs}\p{Zl}\p{Zp}]+@[^\p{Cc}\p{Cs}\s@<>]+$/u, 'must be an email address')
  .transform((text) => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase()));

export const blockList = ownEndpoint({ effect: 'read', args: z.strictObject({}), run: blockState });

export const blockSet = ownEndpoint({
  effect: 'change',
  args: z.strictObject({ sender, isBlocked: z.boolean() }),
  audited: ({ isBlocked }) => ({ isBlocked }),
  run: (context, { sender: address, isBlocked }) =>
    changeBlocks(context, async (store, before) => {
      if (isBlocked === before.addresses.includes(address)) return;
      if (isBlocked && address === context.account.address)
        throw refused('badAddress', { problem: `${address} is your own address.`, fix: 'choose another address.' });
      const addresses = isBlocked
        ? [...before.addresses, address]
        : before.addresses.filter((each) => each !== address);
      // Blocks that were turned off may be an intruder's, so only `blockApply` brings them back.
      const applies = before.addresses.length === 0 && ownScriptOf(before) === null;
      if (addresses.length > 0) return await save(store, before, addresses, applies);
      if (before.active?.name === blockScriptName) await store.activate(null);
      await store.remove(blockScriptName);
    }),
});

export const blockApply = ownEndpoint({
  effect: 'change',
  /** The user's own script, to which the user has agreed to add the include. */
  args: z.strictObject({ ownScript: z.string().max(200).nullable() }),
  audited: ({ ownScript }) => ({ name: ownScript }),
  run: (context, { ownScript }) =>
    changeBlocks(context, async (store, before) => {
      if (before.isApplied || before.addresses.length === 0) return;
      if (ownScriptOf(before) !== ownScript) throw scriptsChanged();
      await save(store, before, before.addresses, true);
    }),
});
