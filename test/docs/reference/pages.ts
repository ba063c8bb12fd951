/** All generated pages. Their text depends only on the sources, not on the machine. */
import type { Repository, SourceFile } from '../../tidy/repository.ts';
import { cliPage } from './cli.ts';
import { errorsPage } from './errors.ts';
import { metricsPage } from './metrics.ts';
import { configurationPage, settingsPage } from './options.ts';
import { featureList } from '../../../app/features.ts';
import { code, page, table } from './page.ts';

export async function referencePages(repository: Repository): Promise<SourceFile[]> {
  return [
    { path: 'docs/reference/cli.md', text: await cliPage() },
    { path: 'docs/reference/configuration.md', text: configurationPage() },
    { path: 'docs/reference/settings.md', text: settingsPage() },
    { path: 'docs/reference/errors.md', text: errorsPage(repository) },
    { path: 'docs/reference/metrics.md', text: metricsPage() },
    { path: 'docs/reference/row-keys.md', text: rowKeysPage() },
  ];
}

function rowKeysPage(): string {
  const ofFeatures = featureList.flatMap(({ rowKeys = {} }) => Object.entries(rowKeys));
  return page('Row keys', [
    'The keys of rows are [not encrypted](../operate/encryption.md#what-row-keys-reveal). This table lists what they reveal.',
    table(
      ['actor', 'text in its keys', 'hashes in its keys'],
      [
        ...ofFeatures.map(([kind, { text = '', hashes = '' }]) => [code(kind), text, hashes]),
        [code('tiering'), 'object names', 'messages'],
        [code('cut'), 'copies of other keys, while a backup runs', ''],
      ],
    ),
  ]);
}
