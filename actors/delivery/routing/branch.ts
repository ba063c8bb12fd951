/** Builds one form of a message for the recipients that get it: its bytes, its copies, and the header lines of what leaves. */
import { hash } from 'node:crypto';
import type { AskOptions, BodyAttachment, BodyRef } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { allowableAuthor, type Assessment, isJunkFor, nothingAssessed } from '../../inbound/inspect/assessment.ts';
import { headerFacts } from '../../mail/header-facts.ts';
import type { IncomingMessage, Recipient } from '../../mail/message.ts';
import type { PlannedPost, PostTarget } from '../../mail/post.ts';
import type { RuleEdit } from '../../mail/rule-edits.ts';
import { withoutFields } from '../../mail/sealed-fields.ts';
import { withVerifiedTls } from '../../mail/tls-request.ts';
import { junkField, withJunkField } from '../../mail/verdict-fields.ts';
import type { FilteredMail } from '../filter/filtered-mail.ts';
import type { RuledBranch } from '../rules/ruling.ts';
import { type CopiedMail, headerLines, localCopies, remoteShares, type RoutedRecipient } from './copies.ts';
import type { Parcel } from '../accept/dispatch.ts';
import { forwardedForm } from './forwarded-form.ts';
import { withOwnFields } from './own-fields.ts';
import { seenByLine } from './seen-by.ts';
import type { Screened } from './tracker.ts';

type Body = BodyAttachment & { readonly bytes: Uint8Array<ArrayBuffer> };

/** A complete message, before any rule has seen it. */
export interface Intake extends CopiedMail, Pick<FilteredMail, 'smtpUtf8' | 'isSmtp' | 'isSenderKnown' | 'unrenamed'> {
  readonly body: Body;
  /** As in `RuleHistory`. */
  readonly origin?: string | null | undefined;
  /** Returns this server's Received line. It names no recipient in a copy that goes to several (RFC 5321 §7.6). */
  received(recipient: string | null): string;
  /** Of mail from another server. */
  readonly assessment?: Assessment;
  /** Returns DKIM lines. Absent for mail that does not originate here. */
  readonly sign?: ((bytes: Uint8Array, bodyHash?: string) => Promise<string>) | undefined;
  readonly leftOutMembers?: PlannedPost['leftOutMembers'] | undefined;
  readonly tracked?: Pick<Screened, 'ownFields' | 'sharedFields'> | undefined;
}

export type Admitted = Pick<PlannedPost, 'poster' | 'targets'>;

/** Its local copies have no plans yet, and no mark of the inspection. */
export interface Draft extends Pick<Parcel, 'message' | 'local' | 'remote' | 'outgoing' | 'post'> {
  /** What Sieve scripts need. */
  readonly facts: Omit<FilteredMail, 'message'>;
}

/** All forms of a message are in memory at once. A few are allowed at any size. */
const editedBytesMax = 128 * 1024 * 1024;
const formsMin = 4;

const refOf = ({ hash: key, bytes }: BodyAttachment): BodyRef => ({ hash: key, sizeBytes: bytes.length });

export const inJunk = (copy: Recipient, cause: string): Recipient => ({
  ...copy,
  folder: 'Junk',
  createsFolder: true,
  prefix: withJunkField(copy.prefix, cause),
});

/** Removes the marks of spam from the copy of a user who wants it. A script or a mail client would file it into Junk again. */
export function asWanted(copy: Recipient): Recipient {
  const lines = withoutFields(
    Buffer.from(copy.prefix).toString(),
    (name) => name === 'x-spam-flag' || name === 'x-spam',
  );
  return { ...copy, prefix: headerLines(lines.replace(/^X-Spam-Status: Yes/gm, 'X-Spam-Status: No')) };
}

export class BranchBuilder {
  readonly #asker: { readonly core: CoreApi; readonly options: AskOptions };
  readonly #intake: Intake;
  /** By their edits. */
  #edited: Map<string, Body> | undefined;
  /** The bodies that the drafts refer to, each once. */
  readonly bodies: BodyAttachment[];

  constructor(asker: { readonly core: CoreApi; readonly options: AskOptions }, intake: Intake) {
    this.#asker = asker;
    this.#intake = intake;
    this.bodies = [intake.body];
  }

  addBody(body: BodyAttachment): void {
    if (!this.bodies.some((known) => known.hash === body.hash)) this.bodies.push(body);
  }

  /**
   * @param all the recipients of all branches, as the router resolved them
   * @throws {OperationError} `tooManyRecipients`, or a transient error
   */
  async build(branch: RuledBranch, all: readonly RoutedRecipient[], admitted: Admitted | undefined): Promise<Draft> {
    const { contentHash, dsn, smtpUtf8, isSmtp, isSenderKnown, tracked, assessment = nothingAssessed } = this.#intake;
    const { received, sign } = this.#intake;
    const { recipients, edits, ownEdits } = branch;
    const body = edits.length === 0 ? this.#intake.body : await this.#bodyWith(edits);
    const message = this.#messageWith(body, branch.requiresTls);
    const mail = { message, contentHash, dsn };
    // Other servers get the author's form, and only that one is signed.
    const authored = ownEdits.length === 0 ? this.#intake.body : await this.#bodyWith(ownEdits);
    const unrenamed = this.#intake.unrenamed ?? (authored === body ? undefined : authored);
    // A spammer can sign too, and must not remove the verdict that way.
    const sealedFields = assessment.verdict === 'accept' ? assessment.findings.sealedFields : undefined;
    let signed: Promise<string> | undefined;
    const signature = sign && ((): Promise<string> => (signed ??= sign(authored.bytes)));
    const facts = {
      contentHash,
      dsn,
      bytes: body.bytes,
      smtpUtf8,
      isSmtp,
      isSenderKnown,
      unrenamed,
      sealedFields,
      signature,
      ruleHistory: { bytes: this.#intake.body.bytes, origin: this.#intake.origin, checks: this.#intake.assessment },
    };
    // RFC 8601 §4.1: results go above the Received field of the server that produced them.
    const added = assessment.headerLines.map((line) => `${line}\r\n`).join('');
    const fields = tracked?.ownFields;
    const copies = localCopies(
      mail,
      recipients,
      (to, index = -1) => added + received(to) + (fields?.get(index) ?? ''),
      'INBOX',
    );
    const local = branch.isJunk ? copies.map((copy) => inJunk(copy, 'rule')) : copies;
    const shares = remoteShares(mail, recipients);
    const targets = admitted?.targets.flatMap((target) => targetAmong(recipients, target)) ?? [];
    if (shares.length + targets.length === 0) return { message, local, remote: shares, outgoing: null, facts };
    const forwarded = await forwardedForm(this.#asker, { added, unrenamed, sealedFields }, recipients);
    if (forwarded.unrenamed !== undefined) this.addBody(forwarded.unrenamed);
    const isSigned = sign !== undefined && (forwarded.unrenamed ?? body) === authored;
    const shared = tracked?.sharedFields ?? '';
    const signShared = async (bytes: Uint8Array, bodyHash?: string): Promise<string> =>
      isSigned ? sign(shared === '' ? bytes : Buffer.concat([Buffer.from(shared), bytes]), bodyHash) : '';
    const named = all === recipients ? all : all.filter(({ given }) => recipients.some((each) => each.given === given));
    const trace =
      withoutFields(branch.lines, (name) => sealedFields?.includes(name) === true) +
      (branch.isJunk ? `${junkField}: rule\r\n` : '') +
      forwarded.added +
      shared +
      received(all.length === 1 ? all[0]!.given : null) +
      seenByLine(message.header.messageId, named);
    const remote =
      fields === undefined
        ? shares
        : await withOwnFields(shares, { fields, bytes: authored.bytes, trace, sign: signShared });
    const isPrefixShared =
      targets.length > 0 || remote.some((share) => share.recipients.some((each) => each.prefix === undefined));
    const signatures =
      isPrefixShared && isSigned ? await (shared === '' ? signature!() : signShared(authored.bytes)) : '';
    const prefix = headerLines(signatures + trace);
    const outgoing =
      forwarded.unrenamed === undefined
        ? { prefix, dsn, smtpUtf8 }
        : { prefix, dsn, smtpUtf8, body: refOf(forwarded.unrenamed) };
    if (targets.length === 0) return { message, local, remote, outgoing, facts };
    const junk = branch.isJunk ? 'rule' : isJunkFor(assessment, null) && (assessment.decidedBy ?? 'score');
    const author = branch.isJunk ? null : allowableAuthor(assessment);
    const localLines = headerLines(added + received(null));
    const post = {
      poster: admitted!.poster,
      targets,
      contentHash,
      localLines,
      outgoing,
      ...(junk && { junk }),
      ...(this.#intake.leftOutMembers && { leftOutMembers: this.#intake.leftOutMembers }),
      ...(author !== null && { allowableAuthor: author }),
    };
    return { message, local, remote, outgoing: remote.length === 0 ? null : outgoing, post, facts };
  }

  async #bodyWith(edits: readonly RuleEdit[]): Promise<Body> {
    const { body } = this.#intake;
    const key = JSON.stringify(edits);
    this.#edited ??= new Map();
    const known = this.#edited.get(key);
    if (known !== undefined) return known;
    if (this.#edited.size >= Math.max(formsMin, editedBytesMax / body.bytes.length)) {
      throw refused('tooManyRecipients', {
        problem: 'The mail rules of the recipients need too many different copies of this message.',
        fix: 'split the recipients across several messages.',
      });
    }
    const { withRuleEdits } = await import('../../mail/rule-edits.ts');
    const bytes = withRuleEdits(body.bytes, edits);
    const edited = bytes === body.bytes ? body : { hash: hash('sha256', bytes, 'base64url'), bytes };
    this.#edited.set(key, edited);
    return edited;
  }

  #messageWith(body: Body, requiresTls: boolean): IncomingMessage {
    const { message } = this.#intake;
    const secured = requiresTls ? { ...message, envelope: withVerifiedTls(message.envelope) } : message;
    if (body === this.#intake.body) return secured;
    this.addBody(body);
    return { ...secured, body: refOf(body), header: headerFacts(body.bytes).facts };
  }
}

/** Returns the target if a recipient leads to it. An alias or a forward gives it no index, because events never show its targets. */
function targetAmong(recipients: readonly RoutedRecipient[], target: PostTarget): PostTarget[] {
  const recipient = recipients.find(
    ({ given, groups = [] }) => given === target.given && groups.some(({ groupId }) => groupId === target.groupId),
  );
  if (recipient === undefined) return [];
  const { index, isGroup, mailboxIds, remote } = recipient;
  return [index !== undefined && isGroup && mailboxIds.length + remote.length === 0 ? { ...target, index } : target];
}
