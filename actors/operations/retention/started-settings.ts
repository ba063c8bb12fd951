/** Brings a setting whose delay has ended to the actors that store their own copy of it. Every step can be repeated. */
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { keepDeletedKey, mailboxes } from '../../user-data/mailbox/protocol.ts';
import { auditKeepSetting, auditLog } from '../audit-log/protocol.ts';
import type { SweepCursor } from './protocol.ts';
import { accountPage, type Asker, mailboxesAtOnceMax } from './sweep.ts';

/** @throws {OperationError} the first failure. The settings actor then announces the work again. */
export async function spreadStartedSettings(asker: Asker): Promise<void> {
  const { core, principal } = asker;
  for (const { key, hasStarted } of await core.query(clusterSettings, { kind: 'waiting' }, { principal })) {
    if (!hasStarted) continue;

    if (key === keepDeletedKey) await tellMailboxes(asker);
    if (key === auditKeepSetting)
      await tell(asker, key, (keepMs) => core.ask(auditLog, { kind: 'store', records: [], keepMs }, { principal }));
    await core.ask(clusterSettings, { kind: 'spread', key }, { principal });
  }
}

/** Sends again if an operator has changed the value meanwhile, because the older one may have arrived last. */
async function tell(
  { core, principal }: Asker,
  key: string,
  send: (keepMs: number) => Promise<unknown>,
): Promise<void> {
  let sent: string | null = null;
  for (;;) {
    const { value } = await core.query(clusterSettings, { kind: 'one', key }, { principal });
    if (value === sent) return;
    await send(Number(value));
    sent = value;
  }
}

async function tellMailboxes(asker: Asker): Promise<void> {
  const { core, principal } = asker;
  const failures: unknown[] = [];
  let after: SweepCursor | null = null;
  do {
    const { owners, next }: Awaited<ReturnType<typeof accountPage>> = await accountPage(asker, null, after);
    await tell(asker, keepDeletedKey, (keepMs) =>
      mapBounded(owners, mailboxesAtOnceMax, ({ mailboxId }) =>
        core
          .ask(mailboxes.ref(mailboxId), { kind: 'setRetention', keepMs }, { principal })
          .catch((error: unknown) => void failures.push(error)),
      ),
    );
    after = next;
  } while (after !== null);
  if (failures.length > 0) throw failures[0];
}
