/**
 * The services of the HTTP thread other than probes: the API, mail client setup, the admin commands and the alerts.
 *
 * They are separate from `worker.ts` so that a node can become ready before they are loaded (`loaded-later.ts`).
 */
import { Hono } from 'hono';
import { systemClock } from '../../../runtime/base/clock.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import type { AdminRow } from '../../../runtime/cli/admin-row.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { LoginThrottle } from '../../account/login-throttle.ts';
import { hashPassword, requirePasswordHash } from '../../account/password.ts';
import { adminRows } from '../../admin/admin-rows.ts';
import { dnsLookup } from '../../admin/dns/dns-lookup.ts';
import { AlertService } from '../../alerts/service.ts';
import { startAudit } from '../../audit/record.ts';
import { makeKeyPair } from '../../dkim/key-pair.ts';
import { mailEventLogOf } from '../../mail-log/edge-log.ts';
import { CorrespondentRecorder } from '../../routing/correspondent-recorder.ts';
import { SendLimiter } from '../../routing/send-limiter.ts';
import { LoginLog } from '../listener/login-log.ts';
import type { AdminCommands } from './admin-api.ts';
import { adminNetworkGuard } from './admin-networks.ts';
import { adminApp } from './admin-v1/app.ts';
import { authApp } from './auth/auth-app.ts';
import { webOriginOf } from './auth/web-origin.ts';
import { setupApp } from './client-setup/setup-app.ts';
import { mtaStsApp } from './mta-sts-app.ts';
import { selfServiceRoutes } from './self-service/routes.ts';
import { apiApp } from './v1/api.ts';
import { ByteBudget } from './v1/byte-budget.ts';
import { webApp } from './web/web-app.ts';
import type { HttpWorkerConfig } from './worker.ts';

export interface Services {
  readonly pages: Hono<any>;
  readonly commands: AdminCommands;
  readonly alerts: AlertService;
  /** Writes the audit records that still wait. */
  stopAudit(): Promise<void>;
}

export async function makeServices(
  core: CoreApi,
  config: HttpWorkerConfig,
  bug: (what: string, error: unknown) => void,
  log: Logger,
): Promise<Services> {
  const { hostname, limits, version, clientServices, isOpenToMail, dnsServers, endpointModules } = config;
  const modules = await Promise.all(
    endpointModules.map((url) => import(url) as Promise<{ endpoints: readonly AdminRow[] }>),
  );
  const common = { core, clock: systemClock, random: systemRandom, hostname };
  const throttle = new LoginThrottle(systemClock);
  const logins = new LoginLog('http', log, systemClock);
  const api = apiApp(
    {
      ...common,
      messageBytesMax: limits.messageBytesMax,
      throttle,
      logins,
      mailEvents: mailEventLogOf('http'),
      sendLimiter: new SendLimiter(core, systemClock, log),
      correspondents: new CorrespondentRecorder(core, systemClock, log),
      budget: new ByteBudget(limits.requestBytesMax),
      bug,
    },
    version,
  );
  const setup = setupApp({ core, services: clientServices, bug });
  const mtaSts = mtaStsApp({ ...common, lookUp: (type, name) => dnsLookup(dnsServers)(type, name), bug });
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
  const auth = authApp({ ...common, throttle, logins, log, bug });
  const admin = adminApp({ commands, throttle, logins, bug });
  const selfService = selfServiceRoutes({ node: commands, throttle, logins, bug });
  const guard = adminNetworkGuard(config.adminNetworks);
  const apps: readonly Hono<any>[] = [guard, setup, mtaSts, auth, admin, selfService, webApp(core), api];
  return {
    alerts,
    stopAudit: startAudit(common, log),
    pages: apps.reduce((all, app) => all.route('/', app), new Hono()),
    commands,
  };
}
