/** The routes of the HTTP listeners other than probes and metrics: the APIs, sign-in, the web pages and mail client setup. */
import { Hono } from 'hono';
import type { Logger } from '../../../runtime/observe/logger.ts';
import { LoginThrottle } from '../../directory/account/login-throttle.ts';
import { dnsLookup } from '../../admin/dns/dns-lookup.ts';
import { mailEventLogOf } from '../../operations/mail-log/edge-log.ts';
import { CorrespondentRecorder } from '../../delivery/routing/correspondent-recorder.ts';
import { SendLimiter } from '../../delivery/routing/send-limiter.ts';
import { trackedSteps } from '../../delivery/routing/tracked-steps.ts';
import { Tracker } from '../../delivery/routing/tracker.ts';
import { LoginLog } from '../listener/login-log.ts';
import type { AdminCommands } from './admin-api.ts';
import type { ReportBug } from './admin-call.ts';
import { adminNetworkGuard } from './admin-networks.ts';
import { adminApp } from './admin-v1/app.ts';
import { authApp } from './auth/auth-app.ts';
import { setupApp } from './client-setup/setup-app.ts';
import { mtaStsApp } from './mta-sts-app.ts';
import { selfServiceRoutes } from './self-service/routes.ts';
import { sesRoutes } from './ses/routes.ts';
import { unsubscribeApp } from './unsubscribe-app.ts';
import type { ApiContext } from './v1/api-context.ts';
import { apiApp } from './v1/api.ts';
import { ByteBudget } from './v1/byte-budget.ts';
import { webApp } from './web/web-app.ts';
import type { HttpWorkerConfig } from './worker.ts';

export function makePages(commands: AdminCommands, config: HttpWorkerConfig, bug: ReportBug, log: Logger): Hono<any> {
  const { limits, version, clientServices, dnsServers } = config;
  const { core, clock, random, hostname } = commands;
  const common = { core, clock, random, hostname };
  const throttle = new LoginThrottle(clock);
  const logins = new LoginLog('http', log, clock);
  const apiContext: ApiContext = {
    ...common,
    messageBytesMax: limits.messageBytesMax,
    throttle,
    logins,
    mailEvents: mailEventLogOf('http'),
    sendLimiter: new SendLimiter(core, clock, log),
    tracker: new Tracker(core, clock, random, trackedSteps, config.ownOrigin),
    correspondents: new CorrespondentRecorder(core, clock, log),
    budget: new ByteBudget(limits.requestBytesMax),
    bug,
  };
  const apps: readonly Hono<any>[] = [
    adminNetworkGuard(config.adminNetworks),
    setupApp({ core, services: clientServices, bug }),
    mtaStsApp({ ...common, lookUp: (type, name) => dnsLookup(dnsServers)(type, name), bug }),
    authApp({ ...common, throttle, logins, log, bug }),
    adminApp({ commands, throttle, logins, bug }),
    selfServiceRoutes({ node: commands, throttle, logins, bug }),
    unsubscribeApp(core, bug),
    sesRoutes(apiContext),
    webApp(core),
    apiApp(apiContext, version),
  ];
  return apps.reduce((all, app) => all.route('/', app), new Hono());
}
