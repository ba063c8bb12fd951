/** Counts the encodes, decodes, body hashes and compressions of this process, below the product's functions, so that none is missed. */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import zlib from 'node:zlib';
import { Unpackr } from 'msgpackr';
import { PlainDecoder } from '../../../runtime/codec/plain-decoder.ts';
import { PlainEncoder } from '../../../runtime/codec/plain-encoder.ts';
import { messageBytes } from './message.ts';
import { Tally } from './tally.ts';

/** The meter points this at the tally of the node that is running. */
export const codecCalls = { tally: new Tally() };

type Method = (this: unknown, ...parameters: unknown[]) => unknown;

/** Calls `observe` after each call of the method. */
function spy(object: object, name: string, observe: (result: unknown, parameters: unknown[]) => void): void {
  const method = Reflect.get(object, name) as Method;
  const value: Method = function (...parameters) {
    const result = method.apply(this, parameters);
    observe(result, parameters);
    return result;
  };
  Object.defineProperty(object, name, { value });
}

spy(PlainEncoder.prototype, 'encode', (packed) => {
  codecCalls.tally.add('encodes');
  codecCalls.tally.add('bytes encoded', (packed as Uint8Array).length);
});
spy(PlainDecoder.prototype, 'decode', () => codecCalls.tally.add('decodes'));
spy(Unpackr.prototype, 'unpack', () => codecCalls.tally.add('decodes'));
spy(crypto, 'hash', (_digest, [, data]) => {
  if (data instanceof Uint8Array && data.length >= messageBytes) codecCalls.tally.add('body hashes');
});
// `runtime/codec/zstd.ts` keeps a stream, and calls its handle once for each chunk. A message is one chunk.
spy(zlib, 'createZstdCompress', (stream) => {
  spy(Reflect.get(stream as object, '_handle') as object, 'writeSync', () => codecCalls.tally.add('body compressions'));
});
syncBuiltinESMExports();
