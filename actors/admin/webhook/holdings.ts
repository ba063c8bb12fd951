/** The webhooks that receive the events of one account. */
import { webhookRegistry, webhooksPerDomainMax } from '../../tracking/webhooks/protocol.ts';
import { ask, query } from '../directory.ts';
import { commandLine, type Holding, keptById, listIfOn } from '../life-cycle/holding.ts';

export const webhookHolding: Holding = {
  ...keptById,
  kind: 'webhooks',
  title: 'Webhooks',
  group: 'out',
  bound: `${webhooksPerDomainMax} for a domain and its accounts together.`,
  list: listIfOn('sendingAtScale', async (context, { accountId }) =>
    (await query(context, webhookRegistry, { kind: 'list' }))
      .filter(({ scope }) => 'accountId' in scope && scope.accountId === accountId)
      .map(({ id, destination, createdMs, isEnabled }) => ({
        id,
        // The rest of the URL can hold a secret.
        label: `to ${new URL(destination.url).host}${isEnabled ? '' : ' (disabled)'}`,
        createdMs,
        ...(isEnabled && {
          ending: { effect: 'Disable it.', undo: commandLine('webhook set', [id], { enable: true }) },
        }),
      })),
  ),
  async end(context, _account, id) {
    await ask(context, webhookRegistry, { kind: 'update', id, change: { isEnabled: false } });
  },
  endPermission: 'webhook.write',
  secure: { unchanged: 'Only an operator can add one.' },
  offboard: 'end',
};
