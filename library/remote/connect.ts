/** Assembles a client: the handles and the call queue of a node, over a router that reaches the cluster through TLS. */
import { stoppableClock } from '../../runtime/base/clock.ts';
import { limits } from '../../runtime/base/limits.ts';
import { systemRandom as random } from '../../runtime/base/random.ts';
import { waitAtMost } from '../../runtime/base/waiting.ts';
import { parseHostPort } from '../../runtime/config/host-ports.ts';
import { ActorClient, requireTimeout } from '../actor-client.ts';
import { requireOptions } from '../arguments.ts';
import type { Client, ConnectOptions } from '../client-types.ts';
import { badArgument } from '../codes.ts';
import { actorErrorOf } from '../errors.ts';
import { clientClosed } from './codes.ts';
import { Connection } from './connection.ts';
import { RemoteRouter } from './router.ts';
import { keyOf } from './tokens.ts';

const drainMsMax = 5_000;

/** Resolves when one of the nodes has accepted the token. @throws {ActorError} Nothing stays open then. */
export async function connect(options: ConnectOptions): Promise<Client> {
  try {
    checkOptions(options);
    return await open(options);
  } catch (error) {
    throw actorErrorOf(error);
  }
}

function checkOptions(options: ConnectOptions): void {
  requireOptions(options, ['nodes', 'token', 'timeoutMs']);
  const { nodes, token, timeoutMs } = options;
  const isAddress = (node: unknown): boolean => typeof node === 'string' && parseHostPort(node) !== null;
  if (!Array.isArray(nodes) || nodes.length === 0 || !nodes.every(isAddress)) {
    throw badArgument('nodes', nodes, "an array of addresses such as ['10.0.0.1:2590']");
  }
  if (typeof token !== 'function') keyOf(token);
  requireTimeout(timeoutMs);
}

async function open({ nodes, token, timeoutMs = limits.askTimeoutMs }: ConnectOptions): Promise<Client> {
  const clock = stoppableClock((error) => calls.close(error));
  const router = new RemoteRouter({
    addresses: [...new Set(nodes)],
    key: async () => keyOf(typeof token === 'function' ? await token() : token),
    dial: (address, key, events) => new Connection(address, key, clock, events),
    clock,
    random,
  });
  const cluster = { router, watches: router, list: router.list.bind(router) };
  const calls: ActorClient = new ActorClient({ kinds: null, cluster, clock, random, closed: clientClosed });

  const close = async (): Promise<void> => {
    await waitAtMost(clock, drainMsMax, calls.drain());
    calls.close();
    router.stop();
    clock.stop();
  };
  try {
    await router.open(timeoutMs);
  } catch (error) {
    await close();
    throw error;
  }
  return { actor: calls.actor, close };
}
