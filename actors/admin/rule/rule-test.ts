/** Explains what the rules would do to a message. It runs the same code as delivery, and sends and stores nothing. */
import { z } from 'zod';
import { badArguments } from '../../../runtime/cli/codes.ts';
import { RuleDirectory } from '../../delivery/rules/directory.ts';
import { type RuleSource, type RuleStep, runRules } from '../../delivery/rules/evaluate.ts';
import { comparableAddress } from '../../delivery/rules/message-facts.ts';
import { authenticationResults, mailRules, type Rule, type RuledChecks } from '../../delivery/rules/protocol.ts';
import { addresses } from '../../directory/address/protocol.ts';
import { domainOfAddress, isHostable, parseSender } from '../../mail/address.ts';
import { withCrlf } from '../../mail/crlf.ts';
import { structureOf } from '../../mail/mime/read-structure.ts';
import type { AddressEntry } from '../../mail/mime/structure.ts';
import { seesDomain } from '../access/scope.ts';
import { type AdminContext, adminRow } from '../admin-context.ts';
import { domainPolicy, query } from '../directory.ts';
import { requireFeature } from '../require-feature.ts';
import { rulesSince, visibleScopes } from './rule-admin.ts';
import { describeAction, describeCondition } from './rule-words.ts';

export interface ExplainedRule extends Pick<Rule, 'name' | 'domain' | 'mode'>, Pick<RuleStep, 'direction' | 'outcome'> {
  /** `result` is null if a limit left the condition undecided. Empty if the rule did not run. */
  readonly conditions: readonly { readonly text: string; readonly result: boolean | null }[];
}

export interface RuleExplanation {
  /** The envelope sender. */
  readonly from: string;
  /** Whether the message was taken as sent with a login. */
  readonly isSubmitted: boolean;
  /** False for a caller that is limited to domains, who does not see the rules of the server and of other domains. */
  readonly hasAllScopes: boolean;
  readonly recipients: readonly {
    readonly address: string;
    readonly rules: readonly ExplainedRule[];
    /** What would be done, in words. */
    readonly actions: readonly string[];
  }[];
}

const recipientsMax = 20;

const addressesIn = (entries: readonly AddressEntry[]): string[] =>
  entries.flatMap(({ mailbox, host }) =>
    mailbox && host ? Buffer.from(`${mailbox}@${host}`, 'latin1').toString() : [],
  );

function checksOf(score: number | undefined, results: readonly string[], author: string | undefined): RuledChecks {
  const reasons = results.map((each) => each.split('-')).map(([check = '', result = '']) => ({ check, result }));
  const authenticatedAuthor = results.includes('dmarc-pass') ? comparableAddress(author ?? '') : null;
  return { score: score ?? -Infinity, reasons, findings: { authenticatedAuthor } };
}

async function recipientOf(context: AdminContext, text: string) {
  const address = parseSender(text);
  const isOwn = isHostable(address) && seesDomain(context.caller, address.domain);
  const found = isOwn ? await query(context, addresses.ref(address.normalised), { kind: 'resolve' }) : null;
  const mailboxIds = found?.known && found.target.type === 'mailbox' ? [found.target.mailboxId] : [];
  return { normalised: address.normalised, mailboxIds };
}

function explained({ rule: { name, domain, mode, conditions }, direction, outcome, truths }: RuleStep): ExplainedRule {
  const results = truths.map((result, at) => ({ text: describeCondition(conditions[at]!), result }));
  return { name, domain, mode, direction, outcome, conditions: results };
}

export const ruleTest = adminRow({
  name: 'rule-test',
  permission: 'rule.read',
  summary: 'Explain what each rule would do to a message',
  transfer: 'upload',
  args: z.strictObject({
    /** The envelope. Default: From, and To, Cc and Bcc. */
    from: z.string().max(320).optional(),
    to: z.array(z.string().max(320)).max(recipientsMax).default([]),
    /** Default: true if the sender's domain is hosted here. */
    isSubmitted: z.boolean().optional(),
    spamScore: z.number().optional(),
    authentication: z.array(z.enum(authenticationResults)).max(6).default([]),
  }),
  access: { scope: 'filtered', isUnmasked: true },
  async run(context, args, upload): Promise<RuleExplanation> {
    await requireFeature(context, rulesSince);
    const bytes = withCrlf(new Uint8Array(upload));
    const { envelope } = structureOf(bytes);
    const [author] = addressesIn(envelope.from);
    const to = args.to.length > 0 ? args.to : addressesIn([...envelope.to, ...envelope.cc, ...envelope.bcc]);
    const given = args.from ?? author;
    if (given === undefined)
      throw badArguments('rule test', 'the message has no From address; give the sender with --from');
    if (to.length === 0 || to.length > recipientsMax)
      throw badArguments('rule test', `the message has ${to.length} recipients; give 1 to ${recipientsMax} with --to`);
    const from = given === '' || given === '<>' ? '' : parseSender(given).normalised;
    const domain = domainOfAddress(from);
    const isHosted =
      domain !== '' && seesDomain(context.caller, domain) && (await domainPolicy(context, domain)) !== null;
    const isSubmitted = args.isSubmitted ?? isHosted;
    const recipients = await Promise.all(to.map((text) => recipientOf(context, text)));
    const scopes = new Set(await visibleScopes(context));
    const steps = recipients.map((): ExplainedRule[] => []);
    const source: RuleSource = {
      directory: new RuleDirectory(context),
      rulesOf: (scope) =>
        scopes.has(scope) ? query(context, mailRules, { kind: 'scope', scope }).then(({ rules }) => rules) : null,
      observe: (index, step) => steps[index]!.push(explained(step)),
    };
    const checks = checksOf(args.spamScore, args.authentication, author);
    const evaluation = await runRules(source, {
      bytes,
      reversePath: from,
      origin: isSubmitted ? from : null,
      recipients,
      checks,
    });
    return {
      from,
      isSubmitted,
      hasAllScopes: context.caller.domains === null,
      recipients: recipients.map(({ normalised: address }, index) => {
        const actions = (evaluation?.matches[index] ?? []).flatMap((match) => match.actions.map(describeAction));
        return { address, rules: steps[index]!, actions };
      }),
    };
  },
});
