/** The webmail at /mail. It is a client of JMAP, and uses the sign-in of the self-service pages. */
import type { Feature } from '../feature.ts';

export default {
  settings: async () => [(await import('../../actors/base/webmail-settings.ts')).webmailSettings],
  routes: async ({ core }) => (await import('../../actors/edge/http/web/webmail-app.ts')).webmailApp(core),
  lifeCycle: async () => [(await import('../../actors/admin/account/webmail-holding.ts')).webmailHolding],
} satisfies Feature;
