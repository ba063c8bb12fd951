/** The references of configuration keys and of settings. */
import { configSchema } from '../../../app/config.ts';
import { code, optionSection, page } from './page.ts';
import { settingPatterns, settingsTable } from '../../support/tables.ts';

export function configurationPage(): string {
  // A default that depends on the machine is described in words, so these values do not appear.
  const keys = configSchema.keys({ hostname: 'mail.example.org', cores: 2 });
  return page('Configuration keys', [
    'A configuration key applies to one node and takes effect at its next start. [Configuration](../setup/configuration.md) explains\n' +
      'where to set it. `ringpost config describe` prints this list.',
    ...keys.map(({ key, does, form, defaultText, variable }) =>
      optionSection(key, does, { Default: defaultText, Allowed: form, Environment: code(variable) }),
    ),
  ]);
}

export function settingsPage(): string {
  const fixed = Object.entries(settingsTable).map(([key, { does, is, byDefault }]) =>
    optionSection(key, does, { Default: is.format?.(byDefault) ?? (byDefault || 'none'), Allowed: is.what }),
  );
  const perDomain = settingPatterns.map(({ name, does, is, fallsBackTo }) =>
    optionSection(name, does, {
      Default: fallsBackTo === null ? '' : `the value of ${code(fallsBackTo)}`,
      Allowed: is.what,
    }),
  );
  return page('Settings', [
    'A setting applies to the whole cluster and takes effect at once, or after a day if it shortens how long something is kept.\n' +
      'Change it with `ringpost set KEY VALUE`, and list the current\n' +
      'values with `ringpost settings`. [Configuration](../setup/configuration.md) explains durations and sizes.',
    ...fixed,
    ...perDomain,
  ]);
}
