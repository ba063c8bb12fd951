/** The webmail at /mail. It is a client of JMAP, and uses the sign-in of the self-service pages. */
import type { Feature } from '../feature.ts';

export default {
  settings: async () => [(await import('../../actors/edge/http/web/webmail-settings.ts')).webmailSettings],
  async routes({ core }) {
    const { routesOnFirstUse } = await import('../../actors/edge/http/on-first-use.ts');
    return routesOnFirstUse(['/mail/*'], async () =>
      (await import('../../actors/edge/http/web/webmail-app.ts')).webmailApp(core),
    );
  },
  lifeCycle: 'The preferences of a user are stored in the mailbox.',
} satisfies Feature;
