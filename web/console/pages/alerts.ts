/** The alerts of the overview, and their silences. */
import { Fragment, h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AlertsOverview, ShownAlert, ShownSilence } from '../../../actors/operations/alerts/overview.ts';
import { admin } from '../../common/api.ts';
import { Button } from '../../common/button.ts';
import { FormDialog } from '../../common/dialog.ts';
import { SelectField, TextField } from '../../common/form.ts';
import { capitalized, formatRelative } from '../../common/format.ts';
import { helpLink } from '../../common/help.ts';
import { Badge, Card } from '../../common/layout.ts';
import { loaded, Notice } from '../../common/states.ts';
import { toast } from '../../common/toast.ts';
import type { Load } from '../../common/use-load.ts';
import { useWhoami } from '../whoami.ts';
import { problemItem } from './cluster-status.ts';
import { PlaceButton, placeOfAlert } from './health/places.ts';

const durations = [
  { value: '3600000', label: '1 hour' },
  { value: '14400000', label: '4 hours' },
  { value: '86400000', label: '1 day' },
  { value: '604800000', label: '7 days' },
] as const;

const nameOf = ({ alert, node }: ShownAlert | ShownSilence): string => (node ? `${alert} on ${node}` : alert);

export function Alerts({ load }: { readonly load: Load<AlertsOverview> }): VNode<any> {
  const maySilence = useWhoami().may('alerts-silence');
  const [silencing, setSilencing] = useState<ShownAlert | null>(null);
  const alertItem = (alert: ShownAlert): VNode<any> => {
    const isFiring = alert.state === 'firing';
    const tone = !isFiring ? 'neutral' : alert.severity === 'critical' ? 'bad' : 'warning';
    const detail = `${nameOf(alert)}, began ${formatRelative(alert.startedAt)}.`;
    const silence = { isSmall: true, label: `Silence ${nameOf(alert)}`, onClick: () => setSilencing(alert) };
    return problemItem(tone, alert.summary, detail, [
      h(Badge, { tone }, alert.isSilenced ? 'Silenced' : capitalized(isFiring ? alert.severity : 'pending')),
      h(PlaceButton, { place: placeOfAlert(alert.alert) }),
      helpLink(`troubleshooting.md#${alert.alert.toLowerCase()}`, 'What to do'),
      maySilence && !alert.isSilenced && h(Button, silence, 'Silence'),
    ]);
  };
  const silenceItem = (silence: ShownSilence): VNode<any> => {
    const lift = async (): Promise<void> => {
      await admin('alerts-silence', { alert: silence.alert, node: silence.node, reason: '', forMs: 0 });
      load.reload();
    };
    return problemItem(
      'neutral',
      `Notifications of ${nameOf(silence)} are silenced`,
      `The silence ends ${formatRelative(silence.until)}. ${silence.reason}`,
      maySilence &&
        h(Button, { isSmall: true, label: `Lift the silence of ${nameOf(silence)}`, onClick: lift }, 'Lift'),
    );
  };
  return h(
    Fragment,
    null,
    loaded(load, ({ alerts, silences, receivers, missingNodes }) => {
      const failing = receivers.flatMap(({ receiver, error }) =>
        error === null
          ? []
          : problemItem(
              'warning',
              `Notifications do not reach ${receiver}`,
              error,
              h(PlaceButton, { place: { page: 'settings', rest: '?q=alerts.' } }),
            ),
      );
      const items = [...alerts.map(alertItem), ...failing, ...silences.map(silenceItem)];
      if (items.length > 0) return h(Card, { title: 'Alerts' }, h('ul', { class: 'items findings' }, items));
      if (missingNodes.length > 0) {
        const text = `No alerts are firing, but ${missingNodes.join(', ')} could not be checked.`;
        return h(Notice, { tone: 'warning' }, text);
      }
      return null;
    }),
    silencing && h(SilenceDialog, { alert: silencing, onDone: load.reload, onClose: () => setSilencing(null) }),
  );
}

interface SilenceProps {
  readonly alert: ShownAlert;
  readonly onDone: () => void;
  readonly onClose: () => void;
}

function SilenceDialog({ alert, onDone, onClose }: SilenceProps): VNode<any> {
  const [forMs, setForMs] = useState<string>(durations[0].value);
  const [reason, setReason] = useState('');
  const onSubmit = async (): Promise<void> => {
    await admin('alerts-silence', { alert: alert.alert, node: alert.node, reason, forMs: Number(forMs) });
    toast(`Silenced ${nameOf(alert)}.`);
    onDone();
  };
  return h(
    FormDialog,
    { title: `Silence ${nameOf(alert)}`, submitLabel: 'Silence', onSubmit, onClose },
    h('p', { class: 'muted' }, 'The alert stays on this page, but sends no notifications.'),
    h(SelectField, { label: 'Duration', value: forMs, options: durations, onChange: setForMs }),
    h(TextField, { label: 'Reason', value: reason, onChange: setReason, input: { maxLength: 200 } }),
  );
}
