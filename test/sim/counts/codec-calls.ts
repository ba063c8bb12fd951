/** Counts all MessagePack encodes and decodes of this process, below the functions of the codec, so that none of them is missed. */
import { Unpackr } from 'msgpackr';
import { PlainDecoder } from '../../../runtime/codec/plain-decoder.ts';
import { PlainEncoder } from '../../../runtime/codec/plain-encoder.ts';

export const codecCalls = { encodes: 0, decodes: 0 };

type Method = (this: unknown, ...parameters: unknown[]) => unknown;

function counted(name: keyof typeof codecCalls, method: Method): Method {
  return function (...parameters) {
    codecCalls[name]++;
    return method.apply(this, parameters);
  };
}

Object.defineProperty(PlainEncoder.prototype, 'encode', {
  value: counted('encodes', Reflect.get(PlainEncoder.prototype, 'encode') as Method),
});
Object.defineProperty(PlainDecoder.prototype, 'decode', {
  value: counted('decodes', Reflect.get(PlainDecoder.prototype, 'decode') as Method),
});
Object.defineProperty(Unpackr.prototype, 'unpack', {
  value: counted('decodes', Reflect.get(Unpackr.prototype, 'unpack') as Method),
});
