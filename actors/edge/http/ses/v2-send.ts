/** `SendEmail` and `SendBulkEmail` of version 2. */
import { z } from 'zod';
import { errorData, OperationError, tryLater } from '../../../../runtime/base/errors.ts';
import { type SesOptions, tagsOf } from '../../../mail/ses-headers.ts';
import { sesSubmissionFields } from '../../ses-submission.ts';
import { answerMsMax, requireOwnAddresses } from '../v1/send.ts';
import { composedDraft, rawDraft, type SesDraft } from './drafts.ts';
import { exceptionOf, invalidRequest } from './errors.ts';
import type { SesCall, SesOperation } from './operation.ts';
import { templateFor } from './resources/template-lookup.ts';
import { parseTemplateData } from './resources/template/template.ts';
import { sendMessage } from './send.ts';
import {
  attachmentList,
  blob,
  configurationSetName,
  destination,
  headerList,
  headersOf,
  mailbox,
  mailboxes,
  recipientsOf,
  simpleMessage,
  tagList,
  textsOf,
  validated,
} from './shapes.ts';

const bulkEntriesMax = 50;
/** Each entry of a bulk call composes its own copy of the attachments. This limits how many are in memory at once. */
const parallelBytesMax = 8 * 1024 * 1024;

const templateData = z.string().optional();
const extras = { Headers: headerList, Attachments: attachmentList };

const template = z.object({
  TemplateName: z.string().optional(),
  TemplateArn: z.string().optional(),
  TemplateContent: z
    .object({ Subject: z.string().optional(), Text: z.string().optional(), Html: z.string().optional() })
    .optional(),
  TemplateData: templateData,
  ...extras,
});

const common = {
  ReplyToAddresses: mailboxes,
  FeedbackForwardingEmailAddress: mailbox.optional(),
  ConfigurationSetName: configurationSetName,
};

const sendRequest = z.object({
  ...common,
  FromEmailAddress: mailbox.optional(),
  Destination: destination,
  Content: z
    .object({
      Simple: simpleMessage.extend(extras).optional(),
      Raw: z.object({ Data: blob }).optional(),
      Template: template.optional(),
    })
    .refine(
      (content) => Object.values(content).filter(Boolean).length === 1,
      'must have exactly one of Simple, Raw and Template',
    ),
  EmailTags: tagList,
  ListManagementOptions: z.object({ ContactListName: z.string() }).optional(),
});

const bulkRequest = z.object({
  ...common,
  FromEmailAddress: mailbox,
  DefaultEmailTags: tagList,
  DefaultContent: z.object({ Template: template }),
  // Each entry is validated by itself, so that an invalid one does not fail the others.
  BulkEmailEntries: z.array(z.unknown()).min(1).max(bulkEntriesMax),
});

const bulkEntry = z.object({
  Destination: destination,
  ReplacementTags: tagList,
  ReplacementHeaders: headerList,
  ReplacementEmailContent: z
    .object({ ReplacementTemplate: z.object({ ReplacementTemplateData: templateData }).optional() })
    .optional(),
});

export const sendEmail: SesOperation = {
  name: 'SendEmail',
  method: 'POST',
  path: '/v2/email/outbound-emails',
  run: async (call) => ({ MessageId: await sendMessage(call, () => draftOf(call)) }),
};

async function draftOf(call: SesCall): Promise<SesDraft> {
  const request = call.body(sendRequest);
  const { FromEmailAddress: from, FeedbackForwardingEmailAddress: returnPath, Destination } = request;
  const { Simple, Raw, Template } = request.Content;
  const options: SesOptions = {
    configurationSet: request.ConfigurationSetName,
    tags: tagsOf(request.EmailTags),
    isList: request.ListManagementOptions !== undefined,
  };
  if (Raw !== undefined)
    return rawDraft(Raw.Data, { returnPath: returnPath ?? from, recipients: recipientsOf(Destination) }, options);
  if (from === undefined)
    throw invalidRequest({ problem: 'FromEmailAddress is missing.', fix: 'set it to an address of the account.' });
  const content = (Simple ?? Template)!;
  const texts =
    'Body' in content ? textsOf(content) : (await templateFor(call, content))(parseTemplateData(content.TemplateData));
  const parts = { ...texts, headers: headersOf(content.Headers), attachments: content.Attachments };
  return composedDraft(
    { ...parts, from, returnPath, replyTo: request.ReplyToAddresses, destination: Destination },
    options,
  );
}

export const sendBulkEmail: SesOperation = {
  name: 'SendBulkEmail',
  method: 'POST',
  path: '/v2/email/outbound-bulk-emails',
  async run(call) {
    const { context, caller } = call;
    const deadlineMs = context.clock.monotonicMs() + answerMsMax;
    const request = call.body(bulkRequest);
    const { FromEmailAddress: from, FeedbackForwardingEmailAddress: returnPath, BulkEmailEntries: entries } = request;
    const { Template } = request.DefaultContent;
    const options = {
      configurationSet: request.ConfigurationSetName,
      tags: tagsOf(request.DefaultEmailTags),
      isList: true,
    };
    const defaultData = parseTemplateData(Template.TemplateData);
    // A problem that all entries share fails the call.
    await requireOwnAddresses(context, caller, {
      authors: [from.address],
      resenders: [],
      reversePath: (returnPath ?? from).address,
    });
    await sesSubmissionFields(context.core, caller, options, from.address);
    const render = await templateFor(call, Template);

    const draftOfEntry = (given: unknown): SesDraft => {
      const entry = validated(bulkEntry, given);
      const data = parseTemplateData(
        entry.ReplacementEmailContent?.ReplacementTemplate?.ReplacementTemplateData,
        defaultData,
      );
      const message = {
        ...render(data),
        from,
        returnPath,
        replyTo: request.ReplyToAddresses,
        destination: entry.Destination,
        headers: headersOf([...Template.Headers, ...entry.ReplacementHeaders]),
        attachments: Template.Attachments,
      };
      const tags = tagsOf(Object.entries({ ...options.tags, ...tagsOf(entry.ReplacementTags) }));
      return composedDraft(message, { ...options, tags });
    };

    const results: object[] = [];
    const pending = entries.entries();
    const sendPending = async (): Promise<void> => {
      for (const [entry, given] of pending)
        results[entry] = await sendEntry(call, () => draftOfEntry(given), entry, deadlineMs);
    };
    const attachedBytes = Template.Attachments.reduce((sum, { content }) => sum + content.length, 1);
    const parallel = Math.min(entries.length, Math.ceil(parallelBytesMax / attachedBytes));
    await Promise.all(Array.from({ length: parallel }, sendPending));
    return { BulkEmailEntryResults: results };
  },
};

const entryStatuses: ReadonlyMap<string, string> = new Map([
  ['BadRequestException', 'INVALID_PARAMETER'],
  ['MessageRejected', 'MESSAGE_REJECTED'],
  ['SendingPausedException', 'ACCOUNT_SENDING_PAUSED'],
  ['TooManyRequestsException', 'ACCOUNT_THROTTLED'],
  ['LimitExceededException', 'ACCOUNT_DAILY_QUOTA_EXCEEDED'],
  ['NotFoundException', 'CONFIGURATION_SET_NOT_FOUND'],
  ['ServiceUnavailable', 'TRANSIENT_FAILURE'],
]);

async function sendEntry(call: SesCall, draft: () => SesDraft, entry: number, deadlineMs: number): Promise<object> {
  const { context } = call;
  try {
    const timeoutMs = deadlineMs - context.clock.monotonicMs();
    if (timeoutMs <= 0)
      throw tryLater('deadlinePassed', { problem: 'The call timed out before this entry.', fix: 'send it again.' });
    return { Status: 'SUCCESS', MessageId: await sendMessage(call, draft, { entry, timeoutMs }) };
  } catch (error) {
    if (!(error instanceof OperationError)) context.bug('SES API', error);
    const data = errorData(error);
    return { Status: entryStatuses.get(exceptionOf(data).type) ?? 'FAILED', Error: data.text };
  }
}
