/** The context that the HTTP thread gives to endpoints. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localCaller } from '../../../../actors/operations/calls/caller.ts';
import { invoke } from '../../../../actors/admin/endpoints/invoke.ts';
import { type Identity, whoami } from '../../../../actors/admin/endpoints/whoami.ts';
import { makeServices } from '../../../../actors/edge/http/services.ts';
import { AlertService } from '../../../../actors/operations/alerts/service.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { LocalCore } from '../../../../runtime/threads/local-core.ts';
import { PlainTarget } from '../../../runtime/threads/plain-target.ts';
import { allEndpoints } from '../../../support/endpoints.ts';

void test('whoami on the socket lists the endpoints of all features', async (t) => {
  t.mock.method(AlertService.prototype, 'start', () => Promise.resolve());
  const core = new LocalCore({ target: new PlainTarget(), clock: systemClock, random: systemRandom });
  const tablesUrl = new URL('../../../../app/http.ts', import.meta.url).href;
  const config = {
    tablesUrl,
    hostname: 'mail.example.org',
    listeners: [],
    limits: {},
    adminNetworks: [],
    dnsServers: [],
    alerts: { dataPath: '' },
  };
  const services = await makeServices(core, config as never, console as never);
  t.after(() => services.stopAudit().finally(() => core.close()));
  const { endpoints } = (await invoke(whoami, localCaller, await services.commands('whoami'), {})) as Identity;
  assert.deepEqual(
    endpoints,
    allEndpoints.map(({ name }) => name),
  );
});
