/** The mesh's timeouts and limits, each with its reason. Frame sizes are in `runtime/base/limits.ts`. */
import { limits } from '../../runtime/base/limits.ts';
import type { Lane } from './transport.ts';

const mebibyte = 1024 * 1024;

export interface MeshSettings {
  /** From the first SYN to the first TCP connection. Short, so that a healed partition is noticed soon. */
  readonly connectMsMax: number;
  /**
   * From the first TCP connection to the hellos of all three streams. TLS, the WebSocket upgrade and the hello take a round trip
   * each, plus retransmissions and time for a starved peer. Nothing is measured yet, so the limit is generous.
   */
  readonly establishMsMax: number;
  /** On the accepting side: from an open WebSocket to its hello, and from the first hello to a link. */
  readonly helloMsMax: number;
  /** One bare TCP connect. A refusal takes a round trip. */
  readonly probeMsMax: number;
  /**
   * When a node that does not dial looks whether the peer's machine refuses, after the link was lost. More than once: the
   * sockets of a dying process do not all close in the same moment.
   */
  readonly probeDelaysMs: readonly number[];
  /** Wait before the second try; doubles up to the next. The first comes at once. */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
  /** After a refusal by name: what cures it is an operator, or a map that is still on its way. */
  readonly refusedRetryMs: number;
  /** A link that stood so long was sound: the next break is tried again at once. */
  readonly steadyMs: number;
  /** How often a node that does not dial says where it is to a peer that does and cannot find it: the shortest wait, and the longest. */
  readonly knockMsMin: number;
  readonly knockMsMax: number;
  /**
   * Each stream is checked at this interval. The link is closed after this many checks in a row at which no byte arrived, here or at
   * the peer. TCP alone would retry for a quarter of an hour.
   */
  readonly lookMs: number;
  readonly silentLooksMax: number;
  /** `silentLooksMax` is multiplied by the peer's timeout scale, up to this factor: repeated loss stalls a stream for seconds. */
  readonly silenceScaleMax: number;
  /** Bytes that wait for a peer that does not read; beyond: the link is broken. A slow peer is held back long before. */
  readonly queuedBytesMax: Readonly<Record<Lane, number>>;
  /** One message as it comes in. Larger than what we send: a frame is measured before it is packed. */
  readonly messageBytesMax: number;
  /** Numbers, texts, lists and all else in one message: an empty list is one byte here and thirty in memory. */
  readonly messageValuesMax: number;
  /** Of a hello. */
  readonly helloBytesMax: number;
  /** Marks that a hello tells: a peer that was away for more starts than these believes. */
  readonly helloMarksMax: number;
  /** Nodes that hold a certificate and are in no list yet. */
  readonly guestsMax: number;
  /** Connections that have not shown a certificate: beyond, the oldest goes. A node has shown its own in milliseconds. */
  readonly strangersMax: number;
  /** For an unauthenticated client: to complete the TLS handshake, and to send its request. */
  readonly handshakeMsMax: number;
  readonly requestMsMax: number;
  /** A polite end waits so long for the peer to take what was sent before. */
  readonly farewellMsMax: number;
  /** The same refusal of the same peer is logged again after so long. */
  readonly refusalLogMs: number;
}

export const meshSettings: MeshSettings = {
  connectMsMax: 2_500,
  establishMsMax: 20_000,
  helloMsMax: 15_000,
  probeMsMax: 2_500,
  probeDelaysMs: [0, 50, 150],
  retryMsMin: 50,
  retryMsMax: 1_000,
  refusedRetryMs: 1_000,
  steadyMs: 1_000,
  knockMsMin: 500,
  knockMsMax: 5_000,
  lookMs: 1_000,
  silentLooksMax: 4,
  silenceScaleMax: 8,
  queuedBytesMax: { control: 4 * mebibyte, log: 64 * mebibyte, bulk: 64 * mebibyte },
  messageBytesMax: 2 * limits.frameBytesMax,
  messageValuesMax: 1_000_000,
  helloBytesMax: 64 * 1024,
  helloMarksMax: 256,
  guestsMax: 64,
  strangersMax: 128,
  handshakeMsMax: 15_000,
  requestMsMax: 15_000,
  farewellMsMax: 500,
  refusalLogMs: 600_000,
};

/** The one path of the mesh listener that needs no client certificate (`../identity/join-protocol.ts`). */
export const joinPath = '/v1/join';
export const joinRequestBytesMax = 16 * 1024;
