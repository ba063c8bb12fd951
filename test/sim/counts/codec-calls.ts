/**
 * Counts all MessagePack encodes and decodes of this process, at the library, so that no function of the codec is missed.
 *
 * Import this file before any product code: `runtime/codec/codec.ts` creates its encoder when it is loaded.
 */
import { Packr, Unpackr } from 'msgpackr';

export const codecCalls = { encodes: 0, decodes: 0 };

type Method = (this: unknown, ...parameters: unknown[]) => unknown;

function counted(name: keyof typeof codecCalls, method: Method): Method {
  return function (...parameters) {
    codecCalls[name]++;
    return method.apply(this, parameters);
  };
}

// Each encoder assigns its own `pack` in its constructor.
Object.defineProperty(Packr.prototype, 'pack', {
  set(this: Packr, pack: Method) {
    Object.defineProperty(this, 'pack', { value: counted('encodes', pack) });
  },
});
Object.defineProperty(Unpackr.prototype, 'unpack', {
  value: counted('decodes', Reflect.get(Unpackr.prototype, 'unpack') as Method),
});
