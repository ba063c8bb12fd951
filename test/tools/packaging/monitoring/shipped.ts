/** Reads the shipped alert rules and the dashboard for their tests. */
import { readSource } from '../../../../packaging/tree.ts';

interface Panel {
  readonly title: string;
  readonly targets?: readonly { readonly expr: string }[];
}

interface Dashboard {
  readonly panels: readonly Panel[];
  readonly templating: { readonly list: readonly { readonly type: string; readonly query: string }[] };
}

export const rulesText: string = readSource('packaging/monitoring/ringpost.rules.yml');

export const alertRules: readonly { readonly name: string; readonly text: string }[] = rulesText
  .split('- alert: ')
  .slice(1)
  .map((text) => ({ name: text.slice(0, text.indexOf('\n')), text }));

const dashboard = JSON.parse(readSource('packaging/monitoring/grafana-dashboard.json')) as Dashboard;

export const panelQueries: readonly { readonly title: string; readonly expr: string }[] = dashboard.panels.flatMap(
  ({ title, targets = [] }) => targets.map(({ expr }) => ({ title, expr })),
);

/** The two arguments of `label_values` in each variable of the dashboard. */
export const variableQueries: readonly { readonly selector: string; readonly label: string }[] =
  dashboard.templating.list
    .filter(({ type }) => type === 'query')
    .map(({ query }) => {
      const [, selector = '', label = ''] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? [];
      return { selector, label };
    });
