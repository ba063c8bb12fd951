/** What the overview and the cluster page share: the status of the cluster, its verdict, and the look of a problem. */
import { type ComponentChildren, h, type VNode } from 'preact';
import type { ClusterStatus } from '../../../cluster/admin/endpoints.ts';
import { admin } from '../../common/api.ts';
import { capitalized } from '../../common/format.ts';
import { withHelpLinks } from '../../common/help.ts';
import { Icon } from '../../common/icons.ts';
import type { Tone } from '../../common/layout.ts';
import { type Load, useLoad } from '../../common/use-load.ts';

export function useClusterStatus(everyMs: number): Load<ClusterStatus> {
  return useLoad(() => admin<ClusterStatus>('cluster-status'), [], { everyMs });
}

export function verdictOf({ isHealthy, shards }: ClusterStatus): { readonly text: string; readonly tone: Tone } {
  // A shard that is only between two leaders is not an outage.
  if ((shards.byState.stopped ?? 0) > 0) return { text: 'Outage', tone: 'bad' };
  return isHealthy ? { text: 'Healthy', tone: 'good' } : { text: 'Degraded', tone: 'warning' };
}

/** An item of a `ul.items`. */
export function problemItem(tone: Tone, title: string, detail: string, actions?: ComponentChildren): VNode<any> {
  return h(
    'li',
    { class: tone },
    h(Icon, { name: tone === 'neutral' ? 'clock' : 'alert' }),
    h('div', null, h('strong', null, title), h('small', { class: 'muted' }, withHelpLinks(capitalized(detail)))),
    actions,
  );
}
