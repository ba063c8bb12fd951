/** The real actors, but with each user's calendars on a bench whose time the test moves. It starts on 1 May 2099 at 00:00 UTC. */
import assert from 'node:assert/strict';
import { after } from 'node:test';
import { runTasks } from '../../../../actors/delivery/scheduling/run-tasks.ts';
import { saveItem } from '../../../../actors/delivery/scheduling/save.ts';
import { timedRunner } from '../../../../actors/edge/calendar-tasks/timed-tasks.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { minuteMs } from '../../../../runtime/base/durations.ts';
import { exactTime } from '../../../../runtime/base/time-range.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { silentLog } from '../../../support/bench-core.ts';
import { issue } from '../../../support/certificate-authority.ts';
import { calendar as textOf, type Lines } from '../../delivery/scheduling/meetings.ts';
import { calendar, CollectionsBench } from '../../user-data/collections/collections-bench.ts';
import { jmapUser, jmapWorld } from '../jmap/jmap-world.ts';

export const world = await jmapWorld();
export const identity = await issue('outside.test');
export const run = (line: string): Promise<any> => world.admin.json(line.split(' '));

const bugs: unknown[] = [];
after(async () => {
  await world.stop();
  assert.deepEqual(bugs, []);
});

/** `inside.test` is 127.0.0.2, and any other name 127.0.0.1. */
const resolver: any = {
  addresses: async (host: string, family: number) => ({
    status: 'found',
    records: family === 6 ? [] : [host === 'inside.test' ? '127.0.0.2' : '127.0.0.1'],
  }),
};
let users = 0;

export async function timedUser() {
  const address = `user${++users}@example.org`;
  const { caller, options } = await world.addUser(address);
  const { mailboxId } = caller.facts;
  const bench = new CollectionsBench();
  bench.nowMs = Date.parse('2099-05-01T00:00Z');

  const routed = (method: 'ask' | 'query') => async (ref: any, message: any, given: any) =>
    ref.kind === 'collections' && ref.key === mailboxId
      ? (bench[method] as any)(message)
      : (world.core[method] as any)(ref, message, given);
  const replaced: any = { ask: routed('ask'), query: routed('query') };
  const core: CoreApi = new Proxy(world.core, { get: (real: any, name) => replaced[name] ?? real[name]?.bind(real) });
  const clock = { ...systemClock, nowMs: () => bench.nowMs, range: () => exactTime(bench.nowMs) };
  const log = { ...silentLog, error: (fields: unknown) => void bugs.push(fields) };
  const context = { ...world.services, core, clock, options, log };

  const work = async (): Promise<void> => {
    if (bench.query({ kind: 'tasks' }).length === 0) return;
    await runTasks(context, mailboxId, null, timedRunner(context, { resolver, tls: { ca: identity.certificate } }));
  };
  return {
    ...jmapUser({ ...world.services, core }, caller),
    address,
    mailboxId,
    bench,
    context,
    work,
    save: (uid: string, ...events: Lines[]) =>
      saveItem(context, {
        owner: mailboxId,
        viewer: 'owner',
        collection: calendar,
        name: uid,
        text: textOf(uid, ...events),
      }),
    /** Runs the tasks of each minute. @param when the day and time in UTC, as in `04T09:30` */
    async passUntil(when: string): Promise<void> {
      while (bench.nowMs < Date.parse(`2099-05-${when}Z`)) if (bench.advance(minuteMs) > 0) await work();
    },
  };
}
