/** The SCIM API, through which an identity provider manages accounts and groups. */
import type { Feature } from '../feature.ts';

export default {
  kinds: async () => [(await import('../../actors/directory/scim/scim.ts')).scimKind],
  rowKeys: {
    scim: { hashes: 'the names, addresses and external ids of SCIM users and groups', parameters: 'hash id' },
  },
  restore: { scim: 'It only stores what the identity provider has sent.' },
  permissions: {
    'scim.write': {
      summary: 'Create, change and suspend accounts and groups through SCIM',
      // The address of a SCIM account decides who signs in to it through OpenID Connect.
      exposes: 'content',
      roles: ['provisioner'],
    },
  },
  extendsWords: ['directory'],
  commands: async () => [(await import('../../actors/edge/http/scim/retire.ts')).directoryRetireCli],
  endpoints: async () => [(await import('../../actors/edge/http/scim/retire.ts')).directoryRetire],
  async routes(context) {
    const { routesOnFirstUse } = await import('../../actors/edge/http/on-first-use.ts');
    return routesOnFirstUse(['/scim/v2/*'], async () =>
      (await import('../../actors/edge/http/scim/app.ts')).scimApp(context),
    );
  },
  lifeCycle: async () => [(await import('../../actors/edge/http/scim/holding.ts')).scimHolding],
} satisfies Feature;
