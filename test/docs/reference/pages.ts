/** All generated pages. Their text depends only on the sources, not on the machine. */
import type { Repository, SourceFile } from '../../tidy/repository.ts';
import { cliPage } from './cli.ts';
import { errorsPage } from './errors.ts';
import { metricsPage } from './metrics.ts';
import { configurationPage, settingsPage } from './options.ts';

export async function referencePages(repository: Repository): Promise<SourceFile[]> {
  return [
    { path: 'docs/reference/cli.md', text: await cliPage() },
    { path: 'docs/reference/configuration.md', text: configurationPage() },
    { path: 'docs/reference/settings.md', text: settingsPage() },
    { path: 'docs/reference/errors.md', text: errorsPage(repository) },
    { path: 'docs/reference/metrics.md', text: metricsPage() },
  ];
}
