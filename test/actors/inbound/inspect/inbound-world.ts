/** An SMTP edge behind a proxy, so that tests can choose the client's address. Its greylist and refusal log are the real actors. */
import type { TestContext } from 'node:test';
import { greylist } from '../../../../actors/inbound/greylist/greylist.ts';
import type { Hooks } from '../../../../actors/inbound/inspect/inspector.ts';
import type { InspectorRow } from '../../../../actors/inbound/inspect/inspector-row.ts';
import { refusalLog } from '../../../../actors/inbound/refusal-log/refusal-log.ts';
import type { ActorKind } from '../../../../runtime/actor/actor.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { ActorBench } from '../../../support/actor-bench.ts';
import { SmtpWorld, type WorldOptions } from '../../../support/smtp-edge-world.ts';
import { parseSetting } from '../../../support/tables.ts';

export const rowOf = (hooks: Hooks, timeoutMs = 30_000): InspectorRow => ({
  isOn: () => true,
  load: async () => ({ name: 'test', timeoutMs, open: () => hooks }),
});

export async function inboundWorld(t: TestContext, options: WorldOptions, settings: Record<string, string> = {}) {
  const world = await SmtpWorld.start({ listener: { proxiesTrusted: ['127.0.0.1'] }, ...options });
  t.after(() => world.stop());
  const { core } = world;
  for (const [key, text] of Object.entries({ 'inbound.enforce': 'true', ...settings })) {
    core.settings[key] = { value: parseSetting(key, text).value, isDefault: false };
  }
  core.features.add('inboundChecks');
  const actors = { greylist: new ActorBench(greylist), 'refusal-log': new ActorBench(refusalLog) };
  const state = { isAvailable: true, commits: 0, counted: new Map<string, number>() };
  const benches = new Map(Object.entries(actors)) as unknown as Map<string, ActorBench<ProtocolOf<ActorKind>>>;
  for (const method of ['ask', 'query'] as const) {
    const other = core[method].bind(core);
    const call = async (...[ref, message, askOptions]: Parameters<typeof core.ask>): Promise<unknown> => {
      const bench = benches.get(ref.kind);
      if (bench === undefined) return other(ref, message, askOptions);
      if (!state.isAvailable) throw tryLater('noLeader', 'The shard has no leader.');
      if (method === 'ask') state.commits++;
      return bench[method](message);
    };
    Object.assign(core, { [method]: call });
  }
  const count = (metric: string, labels: Record<string, string>, by: number): void => {
    const key = `${metric.replace(/^ringpost_inbound_|_total$/g, '')} ${Object.values(labels).join()}`;
    state.counted.set(key, (state.counted.get(key) ?? 0) + by);
  };
  Object.assign(core, { count });

  /** @param address null: the proxy does not name the client */
  async function connect(address: string | null) {
    const client = world.connect();
    const named = address?.includes(':') === true ? `TCP6 ${address} ::1 4000 25` : `TCP4 ${address} 127.0.0.1 4000 25`;
    client.write(`PROXY ${address === null ? 'UNKNOWN' : named}\r\n`);
    await client.hello();
    return client;
  }

  /** Returns the first reply that is not positive, or that to the end of data. */
  async function send(address: string | null, { from = 'a@remote.example', to = 'ann@example.org', header = '' } = {}) {
    const client = await connect(address);
    let text = '';
    for (const line of [`MAIL FROM:<${from}>`, `RCPT TO:<${to}>`, 'DATA', `${header}Subject: s\r\n\r\nbody\r\n.`]) {
      ({ text } = await client.ask(line));
      if (/^[45]/.test(text)) break;
    }
    await (text.startsWith('421') ? client.over() : client.quit());
    return text;
  }

  return { world, actors, state, connect, send, last: () => core.mails.at(-1)! };
}

type ProtocolOf<Kind> = Kind extends ActorKind<infer Protocol> ? Protocol : never;
