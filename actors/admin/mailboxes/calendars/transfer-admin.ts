/** The endpoints of `calendar import | export` and `contacts import | export`. They need the permissions for mail content. */
import { z } from 'zod';
import { refused } from '../../../../runtime/base/errors.ts';
import { collectionLimits, collectionsOf } from '../../../user-data/collections/protocol.ts';
import { byAccount } from '../../endpoints/access.ts';
import { type AdminContext, adminRow } from '../../endpoints/admin-context.ts';
import { mailboxOf, query } from '../../../operations/calls/directory.ts';

const subject = { address: z.string(), type: z.enum(['calendar', 'addressBook']) };

async function open(context: AdminContext, address: string) {
  const { mailboxId } = await mailboxOf(context, address);
  return { mailboxId, asker: { core: context.core, options: { principal: context.principal } } };
}

export const collectionImport = adminRow({
  name: 'collection-import',
  permission: 'mail.write',
  summary: 'Import a batch of events or contacts',
  since: '0.3.0',
  harmless: 'Adds events and contacts, and overwrites an edit only on request.',
  args: z.strictObject({
    ...subject,
    into: z.string().min(1).max(200).default('default'),
    color: z
      .string()
      .regex(/^#[\da-fA-F]{6,8}$/)
      .nullable()
      .default(null),
    texts: z
      .array(z.string())
      .max(collectionLimits.changesPerWrite)
      .refine(
        (texts) => Buffer.byteLength(texts.join('')) <= collectionLimits.itemBytes,
        'expected at most 1 MiB together',
      )
      .readonly(),
    replace: z.boolean().default(false),
    dryRun: z.boolean().default(false),
    /** The former addresses of the account, whose meetings it takes over. */
    organisers: z.array(z.string().max(1_000)).max(collectionLimits.changesPerWrite).readonly().default([]),
  }),
  access: byAccount,
  auditFields: ['type'],
  async run(context, { address, ...batch }) {
    const { asker, mailboxId } = await open(context, address);
    const { importBatch } = await import('../../../people/calendars/import-meetings.ts');
    return { outcomes: await importBatch({ ...context, ...asker }, { mailboxId, isByOperator: true }, batch) };
  },
});

export const collectionSummary = adminRow({
  name: 'collection-summary',
  permission: 'mail.read',
  summary: 'List the calendars or address books of an account',
  since: '0.3.0',
  args: z.strictObject({ ...subject, only: z.string().nullable().default(null) }),
  access: byAccount,
  auditFields: ['type'],
  async run(context, { address, type, only }) {
    const { asker, mailboxId } = await open(context, address);
    const { colorProperty, ownCollections } = await import('../../../user-data/collection-import/store-batch.ts');
    const { collectionsCalled, titleOf } = await import('../../../user-data/collection-access/properties.ts');

    const all = await ownCollections(asker, mailboxId, type);
    const chosen = only === null ? all : collectionsCalled(all, only).slice(0, 1);
    if (chosen.length === 0) {
      throw refused('noSuchCollection', {
        problem: `${address} has no ${type === 'calendar' ? 'calendar' : 'address book'} "${only}".`,
        fix: `choose one of ${all.map((each) => `"${titleOf(each)}"`).join(', ')}.`,
      });
    }
    return {
      collections: chosen.map((each) => ({
        name: each.name,
        title: titleOf(each),
        color: each.properties[colorProperty] ?? null,
        itemCount: each.itemCount,
      })),
    };
  },
});

export const collectionExport = adminRow({
  name: 'collection-export',
  permission: 'mail.read',
  summary: 'Export one page of a calendar or address book',
  since: '0.3.0',
  args: z.strictObject({
    ...subject,
    collection: z.string().default('default'),
    after: z.string().nullable().default(null),
  }),
  access: byAccount,
  auditFields: ['type'],
  async run(context, { address, type, collection: name, after }) {
    const { mailboxId } = await open(context, address);
    const { items, next } = await query(context, collectionsOf(mailboxId), {
      kind: 'list',
      viewer: 'owner',
      collection: { type, name },
      after,
      withText: true,
    });
    return { items: items.map(({ facts, text }) => ({ uid: facts.uid, text: text ?? '' })), next };
  },
});
