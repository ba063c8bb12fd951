/** The actions of version 1. */
import { z } from 'zod';
import { type SesOptions, tagsOf } from '../../../mail/ses-headers.ts';
import { quotaOf } from './account.ts';
import { composedDraft, rawDraft, type SesDraft } from './drafts.ts';
import type { SesRequest } from './operation.ts';
import { sendMessage } from './send.ts';
import {
  blob,
  configurationSetName,
  destination,
  mailbox,
  mailboxes,
  simpleMessage,
  tagList,
  textsOf,
  validated,
} from './shapes.ts';

/** Returns the members of the result element. */
type Action = (request: SesRequest, parameters: unknown) => Promise<Record<string, string>>;

const common = z.object({ Tags: tagList, ConfigurationSetName: configurationSetName });

const sendRequest = common.extend({
  Source: mailbox,
  Destination: destination,
  Message: simpleMessage,
  ReplyToAddresses: mailboxes,
  ReturnPath: mailbox.optional(),
});

const rawRequest = common.extend({
  Source: mailbox.optional(),
  Destinations: mailboxes,
  RawMessage: z.object({ Data: blob }),
});

const optionsOf = ({ Tags, ConfigurationSetName }: z.output<typeof common>): SesOptions => ({
  configurationSet: ConfigurationSetName,
  tags: tagsOf(Tags),
  isList: false,
});

function draftOfSimple(parameters: unknown): SesDraft {
  const request = validated(sendRequest, parameters);
  const { Source: from, ReturnPath: returnPath, ReplyToAddresses: replyTo, Destination, Message } = request;
  const message = { ...textsOf(Message), from, returnPath, replyTo, destination: Destination };
  return composedDraft({ ...message, headers: {}, attachments: [] }, optionsOf(request));
}

function draftOfRaw(parameters: unknown): SesDraft {
  const request = validated(rawRequest, parameters);
  const envelope = { returnPath: request.Source, recipients: request.Destinations.map(({ address }) => address) };
  return rawDraft(request.RawMessage.Data, envelope, optionsOf(request));
}

const sending =
  (draftOf: (parameters: unknown) => SesDraft): Action =>
  async (request, parameters) => ({ MessageId: await sendMessage(request, () => draftOf(parameters)) });

const getSendQuota: Action = async (request) =>
  Object.fromEntries(Object.entries(await quotaOf(request)).map(([name, value]) => [name, String(value)]));

export const actions: ReadonlyMap<string, Action> = new Map([
  ['SendEmail', sending(draftOfSimple)],
  ['SendRawEmail', sending(draftOfRaw)],
  ['GetSendQuota', getSendQuota],
]);
