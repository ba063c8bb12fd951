/** Names the kinds of rows and mesh messages, from the product's own tables. A kind that they lack is shown by its number. */
import { channel } from '../../../cluster/mesh/channel-multiplexer.ts';
import { firstHostKind, hostKinds, raftKinds, type WireMessage } from '../../../cluster/replication/wire/wire.ts';
import { kind as callKind } from '../../../cluster/rpc/wire.ts';
import { keyParts, keyspace } from '../../../runtime/store/keys.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';

function namer(table: Readonly<Record<string, unknown>>): (value: unknown) => string {
  const names = new Map(Object.entries(table).map(([name, value]) => [value, name]));
  return (value) => names.get(value) ?? String(value);
}

const keyspaceName = namer(keyspace);
const channelName = namer(channel);
const callName = namer(callKind);

/** A state row is named by its actor kind and the first part of the actor's own key, such as `mailbox m`. */
export function rowKind({ key, value }: StoreOp): string {
  const suffix = value === null ? ' (delete)' : '';
  if (key[0] !== keyspace.state) return keyspaceName(key[0]) + suffix;
  const [, , actorKind, , table] = keyParts(key);
  return `${actorKind} ${typeof table === 'string' ? table : 'row'}${suffix}`;
}

export function frameKind(frame: unknown): string {
  return channelName((frame as readonly unknown[])[0]);
}

/** Returns one kind for each message in the frame. Only replication frames hold several. */
export function messageKinds(frame: unknown): string[] {
  const [to, inner] = frame as readonly [number, readonly unknown[]];
  if (to === channel.groups) return (inner[1] as readonly WireMessage[]).map(groupMessageKind);
  return [to === channel.calls ? `call ${callName(inner[0])}` : channelName(to)];
}

function groupMessageKind(message: WireMessage): string {
  const at = message[0] as number;
  const name = raftKinds[at] ?? hostKinds[at - firstHostKind] ?? String(at);
  const hasNoEntries = name === 'append' && !message.some((field) => Array.isArray(field) && field.length > 0);
  return hasNoEntries ? 'append (no entries)' : name;
}
