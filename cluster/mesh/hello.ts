/**
 * The handshake of a link, and the decision to accept it. Pure, and shared with the simulator.
 *
 * Guarantees: the decision does not depend on which side dialled. `decodeHandshake` checks the type and bounds of every field.
 * Leaves to others: certificates and timing (`mesh-listener.ts`, `link-acceptor.ts`, `dial-attempt.ts`).
 */
import { type NodeId, nodeId } from '../../runtime/base/ids.ts';
import { contradicts, type Mark } from './boot-record.ts';
import { ordinalOf } from './generation.ts';
import { type LinkRefusal, linkRefusals } from './codes.ts';
import type { Lane } from './transport.ts';

export interface Hello {
  /** Versions of the wire that the node speaks. */
  readonly protocol: readonly [min: number, max: number];
  readonly features: readonly string[];
  readonly clusterId: string;
  readonly generation: number;
  readonly node: NodeId;
  readonly incarnation: number;
  /** Newest first, at most 256. */
  readonly marks: readonly Mark[];
  /** Where others find its mesh, `host:port`. */
  readonly address: string;
  readonly version: string;
  /** The time since its disk first started at this place, or null if it has not moved lately. Absent before 0.4.0. */
  readonly movedMs?: number | null;
  /** The incarnation of that start. Default: `incarnation`. */
  readonly movedIncarnation?: number | undefined;
  /** Drawn by whoever dials: the three lanes of a link bear the same. */
  readonly linkId: string;
  readonly lane: Lane;
}

/** What of a hello is the node's, whatever the link. */
export type SelfFacts = Omit<Hello, 'linkId' | 'lane' | 'protocol' | 'features'>;

/** The part of a node's record in the cluster map that the mesh checks. */
export interface PeerRecord {
  readonly state: 'member' | 'leaving' | 'removed';
  readonly started: { readonly incarnation: number; readonly mark: Mark } | null;
  readonly keyHash?: string;
  readonly address?: string;
}

/** What this node knows about the sender of a hello. */
export interface KnownOfPeer {
  /** The name that its certificate is for. */
  readonly certificateName: string;
  /** In the committed map as this node has it; null: not there (yet). */
  readonly record: PeerRecord | null;
  /** The newest that this node has linked with in its own life. */
  readonly seen: { readonly incarnation: number; readonly mark: Mark | null } | null;
}

export const ownProtocol: Hello['protocol'] = [1, 1];
export function judgeHello(
  own: Pick<Hello, 'protocol' | 'clusterId' | 'generation' | 'node'>,
  hello: Hello,
  known: KnownOfPeer,
): LinkRefusal | null {
  const { node, version, incarnation, marks } = hello;
  const { record, seen } = known;
  if (node !== known.certificateName) return linkRefusals.wrongName(node, known.certificateName);
  if (hello.clusterId !== own.clusterId) return linkRefusals.otherCluster(node);
  if (hello.generation > own.generation) {
    // It was promoted after it had been removed from a cluster that goes on. Had both been promoted, they would be equally many.
    const isRemoved = record?.state === 'removed' && ordinalOf(hello.generation) !== ordinalOf(own.generation);
    if (isRemoved) return linkRefusals.nodeRemoved(node);
    return linkRefusals.otherGeneration(node, hello.generation, own.generation);
  }
  if (hello.generation < own.generation) return linkRefusals.generationOver(node, hello.generation, own.generation);
  if (hello.protocol[1] < own.protocol[0]) return linkRefusals.protocolTooOld(node, version);
  if (hello.protocol[0] > own.protocol[1]) return linkRefusals.protocolTooNew(node, version);
  if (node === own.node) return linkRefusals.selfLink(node);
  if (record?.state === 'removed') return linkRefusals.nodeRemoved(node);
  for (const mark of [record?.started?.mark, seen?.mark]) {
    if (mark === undefined || mark === null || !contradicts(mark, marks)) continue;
    const { address = hello.address } = record ?? {};
    return address === hello.address
      ? linkRefusals.diskOlder(node)
      : linkRefusals.diskLeftBehind(node, hello.address, address);
  }
  const newest = Math.max(record?.started?.incarnation ?? 0, seen?.incarnation ?? 0);
  return incarnation < newest ? linkRefusals.olderIncarnation(node, incarnation, newest) : null;
}

/** What is said on a lane before it carries frames. */
export type Handshake =
  | { readonly kind: 'hello'; readonly hello: Hello }
  /** "I am here and do not dial you: dial me." */
  | { readonly kind: 'knock'; readonly hello: Hello }
  /** By whoever dialled: the three hellos were taken. */
  | { readonly kind: 'ready' }
  | { readonly kind: 'refused'; readonly refusal: LinkRefusal };

export function encodeHandshake(said: Handshake): readonly unknown[] {
  switch (said.kind) {
    case 'hello':
    case 'knock': {
      const { protocol, features, clusterId, generation, node, incarnation, marks, address, version } = said.hello;
      const list = marks.map(({ number, nonce }) => [number, nonce]);
      const facts = [protocol, features, clusterId, generation, node, incarnation, list, address, version];
      const { linkId, lane, movedMs, movedIncarnation = null } = said.hello;
      return [said.kind, ...facts, linkId, lane, ...(movedMs === undefined ? [] : [movedMs, movedIncarnation])];
    }
    case 'ready':
      return ['ready'];
    case 'refused': {
      const { code, text, fix } = said.refusal;
      // The fix is last and optional: nodes of the first release ignore trailing fields.
      return fix === undefined ? ['refused', code, text] : ['refused', code, text, fix];
    }
  }
}

/** Of this file only: never leaves `decodeHandshake`. */
class MalformedHelloError extends Error {}

const nameMax = 64;
const addressMax = 300;
const textMax = 1_000;
const featuresMax = 64;

/** @returns what was said, or (a text) what is wrong with it. Fields that a newer version adds at the end are passed over */
export function decodeHandshake(value: unknown, marksMax: number): Handshake | string {
  try {
    const fields = list(value, 'the handshake', 32);
    switch (fields[0]) {
      case 'hello':
      case 'knock':
        return { kind: fields[0], hello: decodeHello(fields.slice(1), marksMax) };
      case 'ready':
        return { kind: 'ready' };
      case 'refused':
        return { kind: 'refused', refusal: decodeRefusal(fields.slice(1)) };
      default:
        return 'the handshake kind is unknown';
    }
  } catch (error) {
    if (error instanceof MalformedHelloError) return error.message;
    throw error;
  }
}

function decodeRefusal([code, message, fix]: readonly unknown[]): LinkRefusal {
  const refusal = { code: text(code, 'code', nameMax), text: text(message, 'text', textMax) };
  // The fix is only a convenience, since the text contains it, so an unusable one is ignored.
  return isPrintable(fix, textMax) ? { ...refusal, fix } : refusal;
}

function decodeHello(fields: readonly unknown[], marksMax: number): Hello {
  const [protocol, features, clusterId, generation, node, incarnation, marks, address, version, linkId, lane] = fields;
  const [movedMs, movedIncarnation] = fields.slice(11);
  const [min, max] = list(protocol, 'protocol', 2);
  if (lane !== 'control' && lane !== 'log' && lane !== 'bulk')
    throw new MalformedHelloError('the stream name is unknown');
  return {
    protocol: [whole(min, 'protocol'), whole(max, 'protocol')],
    features: list(features, 'features', featuresMax).map((name) => text(name, 'feature', nameMax)),
    clusterId: text(clusterId, 'cluster id', nameMax),
    generation: whole(generation, 'generation'),
    node: nodeId(text(node, 'node', nameMax)),
    incarnation: whole(incarnation, 'incarnation'),
    marks: list(marks, 'marks', marksMax).map((mark) => {
      const [number, nonce] = list(mark, 'mark', 2);
      return { number: whole(number, 'mark'), nonce: text(nonce, 'mark', nameMax) };
    }),
    address: text(address, 'address', addressMax),
    version: text(version, 'version', nameMax),
    linkId: text(linkId, 'link id', nameMax),
    lane,
    ...(movedMs === null || (typeof movedMs === 'number' && movedMs >= 0) ? { movedMs } : {}),
    ...(typeof movedIncarnation === 'number' ? { movedIncarnation } : {}),
  };
}

function list(value: unknown, name: string, lengthMax: number): readonly unknown[] {
  if (Array.isArray(value) && value.length <= lengthMax) return value;
  throw new MalformedHelloError(`${name} is not an array of at most ${lengthMax} items`);
}

function whole(value: unknown, name: string): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw new MalformedHelloError(`${name} is not a non-negative integer`);
}

/** Operators see these strings, so they must not contain terminal control characters. */
export const isPrintable = (value: unknown, lengthMax: number): value is string =>
  typeof value === 'string' && value.length <= lengthMax && !/[\x00-\x1f\x7f-\x9f]/.test(value);

function text(value: unknown, name: string, lengthMax: number): string {
  if (isPrintable(value, lengthMax)) return value;
  throw new MalformedHelloError(`${name} is not a printable string of at most ${lengthMax} characters`);
}
