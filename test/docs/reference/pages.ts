/** All generated pages. Their text depends only on the sources, not on the machine. */
import type { Repository, SourceFile } from '../../tidy/repository.ts';
import { cliPage } from './cli.ts';
import { errorsPage } from './errors.ts';
import { metricsPage } from './metrics.ts';
import { configurationPage, settingsPage } from './options.ts';
import { runtimeErrorsPage } from './runtime-errors.ts';
import { namesNoAccount } from '../../../app/feature.ts';
import { featureList } from '../../../app/features.ts';
import { groupTitles, type Holding, type Step } from '../../../actors/people/life-cycle/holding.ts';
import type { Fate, WayBack } from '../../../actors/people/life-cycle/way-back.ts';
import { holdings } from '../../../app/catalogues.ts';
import { code, page, prose, table } from './page.ts';

export async function referencePages(repository: Repository): Promise<SourceFile[]> {
  return [
    { path: 'docs/reference/cli.md', text: await cliPage() },
    { path: 'docs/reference/configuration.md', text: configurationPage() },
    { path: 'docs/reference/settings.md', text: settingsPage() },
    { path: 'docs/reference/errors.md', text: errorsPage(repository) },
    { path: 'docs/reference/runtime-errors.md', text: runtimeErrorsPage(repository) },
    { path: 'docs/reference/metrics.md', text: metricsPage() },
    { path: 'docs/reference/row-keys.md', text: rowKeysPage() },
    { path: 'docs/reference/holdings.md', text: await holdingsPage() },
  ];
}

function rowKeysPage(): string {
  const ofFeatures = featureList.flatMap(({ rowKeys = {} }) => Object.entries(rowKeys));
  const revealing = ofFeatures.filter(([, { text, hashes }]) => (text ?? hashes) !== undefined);
  return page('Row keys', [
    'The keys of rows are [not encrypted](../operate/encryption.md#what-row-keys-reveal). This table lists what they reveal.',
    'The keys of all other actors hold only numbers and random ids.',
    table(
      ['actor', 'text in its keys', 'hashes in its keys'],
      [
        ...revealing.map(([kind, { text = '', hashes = '' }]) => [code(kind), text, hashes]),
        [code('tiering'), 'object names', 'messages'],
        [code('cut'), 'copies of other keys, while a backup runs', ''],
      ],
    ),
  ]);
}

async function holdingsPage(): Promise<string> {
  const all = await holdings();
  const reasons = featureList.flatMap(({ lifeCycle }) =>
    typeof lifeCycle === 'string' && lifeCycle !== namesNoAccount ? [`- ${lifeCycle}`] : [],
  );
  return page('Holdings', [
    'A holding is one sort of thing that Ringpost keeps for an account or a domain. [`account show`](../mail/break-in-and-leaving.md) lists those of an account.',
    'The last three rows of each table are the [ways back](../mail/domains-and-accounts.md#undelete-an-account) of a removed account. `--same-owner` stands for either command, if the account was added again.',
    ...Object.entries(groupTitles).flatMap(([name, title]) => [
      `## ${title}`,
      ...all.filter(({ group }) => group === name).flatMap(holdingSection),
    ]),
    '## Not held for an account',
    reasons.join('\n'),
  ]);
}

const fateWords: Record<Fate, string> = {
  returns: '**Returns.**',
  partly: '**Returns in part.**',
  leftOut: '**Left out** and listed.',
  none: '',
};

const wayBack = ({ fate, effect }: WayBack): Step<never> => ({ unchanged: `${fateWords[fate]} ${effect}`.trim() });

function holdingSection(holding: Holding): string[] {
  const steps: Record<string, 'end' | Step<never>> = {
    'account secure': holding.secureEffect === undefined ? holding.secure : { unchanged: holding.secureEffect },
    'account offboard': holding.offboard,
    ...(holding.suspend && {
      'directory sync': { unchanged: `While LDAP or SCIM suspends the account: ${holding.suspend.effect}` },
    }),
    'account rename': holding.rename,
    'account remove': holding.remove,
    'domain remove': holding.removeDomain,
    'account undelete': wayBack(holding.back.undelete),
    'mailbox restore': wayBack(holding.back.restore),
    '--same-owner': wayBack(holding.back.sameOwner),
  };
  const rows = Object.entries(steps).map(([command, step]) => [
    code(command),
    step === 'end' ? 'Stops each item, and prints how to undo that.' : 'effect' in step ? step.effect : step.unchanged,
  ]);
  return [
    `### ${holding.title}`,
    `- Kind: ${code(holding.kind)}\n- Bound: ${prose(holding.bound)}`,
    table(['command', 'effect, or why there is none'], rows),
  ];
}
