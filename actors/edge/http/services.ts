/**
 * The services that the HTTP thread runs even without a listener: the admin commands, the audit log and the alerts.
 *
 * They are separate from `worker.ts` so that a node can become ready before they are loaded (`loaded-later.ts`).
 */
import { systemClock } from '../../../runtime/base/clock.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import type { AdminRow } from '../../../runtime/cli/admin-row.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { hashPassword, requirePasswordHash } from '../../directory/account/password.ts';
import { adminRows } from '../../admin/admin-rows.ts';
import { AlertService } from '../../operations/alerts/service.ts';
import { startAudit } from '../../operations/audit/record.ts';
import { makeKeyPair } from '../../directory/dkim/key-pair.ts';
import type { AdminCommands } from './admin-api.ts';
import { webOriginOf } from '../../base/config/http-listener.ts';
import type { HttpWorkerConfig } from './worker.ts';

export interface Services {
  readonly commands: AdminCommands;
  readonly alerts: AlertService;
  /** Writes the audit records that still wait. */
  stopAudit(): Promise<void>;
}

export async function makeServices(core: CoreApi, config: HttpWorkerConfig, log: Logger): Promise<Services> {
  const { hostname, clientServices, isOpenToMail, dnsServers, endpointModules } = config;
  const modules = await Promise.all(
    endpointModules.map((url) => import(url) as Promise<{ endpoints: readonly AdminRow[] }>),
  );
  const common = { core, clock: systemClock, random: systemRandom, hostname };
  const alerts = new AlertService({ ...common, ...config.alerts, dnsServers, log });
  await alerts.start();
  const commands: AdminCommands = {
    ...common,
    rows: [...adminRows, ...modules.flatMap(({ endpoints }) => endpoints)],
    hashPassword,
    checkPasswordHash: requirePasswordHash,
    makeKeyPair,
    dnsServers,
    clientServices,
    isOpenToMail,
    webOrigin: webOriginOf(config.listeners, hostname),
    alerts,
  };
  return { alerts, commands, stopAudit: startAudit(common, log) };
}
