/** The settings that alerts need, with their secrets. They stay as they were last read while the settings shard has no leader. */
import type { Actors } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { clusterSettings, type SettingCatalogue } from '../../base/settings/protocol.ts';
import type { Saved } from './local-copy.ts';
import type { AlertSetting } from './rules.ts';

const options = { principal: { kind: 'node', id: 'alerts' }, timeoutMs: 2_000 } as const;

export class SettingsCopy {
  values: Saved['settings'] = null;
  domains: Saved['domains'] = [];
  #latest = 0;
  readonly #catalogue: SettingCatalogue;

  constructor(catalogue: SettingCatalogue) {
    this.#catalogue = catalogue;
  }

  readonly text = (key: AlertSetting): string => this.values?.[key] ?? this.#catalogue.table[key]!.byDefault;
  readonly number = (key: AlertSetting): number => Number(this.text(key));

  /** Returns false if the settings cannot be read now. */
  async refresh(actors: Pick<Actors, 'query'>): Promise<boolean> {
    const number = ++this.#latest;
    try {
      const [all, domains] = await Promise.all([
        actors.query(clusterSettings, { kind: 'all', withSecrets: true }, options),
        actors.query(clusterSettings, { kind: 'domains' }, options),
      ]);
      // A leader of an older release leaves out the settings that it does not know.
      if (!('alerts.email' in all)) {
        this.values ??= {};
        return false;
      }
      if (number !== this.#latest) return true;
      const recipients = all['alerts.email'].value.split(' ').filter((address) => address !== '');
      const remote = recipients.map((address) => address.slice(address.lastIndexOf('@') + 1));
      const isForMail = (key: string): boolean =>
        remote.some(
          (domain) =>
            /^(?:relay|queue)(?:\.|$)/.test(key) || key === `routes.${domain}` || key.startsWith(`domains.${domain}.`),
        );
      const needed = Object.entries(all).filter(([key]) => key.startsWith('alerts.') || isForMail(key));
      this.values = Object.fromEntries(needed.map(([key, { value }]) => [key, value]));
      this.domains = domains.filter((domain, i) => i === 0 || remote.includes(domain));
      return true;
    } catch (error) {
      if (error instanceof OperationError) return false;
      throw error;
    }
  }
}
