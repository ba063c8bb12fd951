/** The page for joining a mailing list. The fan-out sends the posts, and the group holds the settings. */
import type { Feature } from '../feature.ts';

export default {
  async routes(context) {
    const { routesOnFirstUse } = await import('../../actors/edge/http/on-first-use.ts');
    return routesOnFirstUse(['/lists/*'], async () =>
      (await import('../../actors/edge/http/lists/join-app.ts')).joinApp({
        ...context,
        ownOrigin: context.node.ownOrigin ?? '',
      }),
    );
  },
  lifeCycle: 'The members of a mailing list belong to its group, and a request to join is stored only in its link.',
} satisfies Feature;
