/**
 * Prepares values for structured clone.
 *
 * A `Buffer` is often a view of a shared pool. Cloning it would copy the entire pool, which is slow and exposes other
 * sessions' bytes, so it is copied out first. A function would fail the entire batch, so it is rejected at the call that
 * contains it.
 */
import { isMarkedAsUntransferable } from 'node:worker_threads';
import { limits } from '../base/limits.ts';
import { notSendable } from './codes.ts';

/**
 * `value` itself, or a copy in which every byte string owns its buffer.
 * @throws {OperationError} `notSendable`
 */
export function sendable(value: unknown, depth = 0): unknown {
  switch (typeof value) {
    case 'object':
      break;
    case 'function':
    case 'symbol':
      throw notSendable(`a ${typeof value}`);
    default:
      return value;
  }
  if (value === null) return value;
  if (depth > limits.valueDepthMax) throw notSendable(`a value nested more than ${limits.valueDepthMax} levels deep`);
  if (Array.isArray(value)) return sendableArray(value, depth);
  // Not `slice`: that of a Buffer is a window too.
  if (value instanceof Uint8Array) return ownsItsBuffer(value) ? value : new Uint8Array(value);
  if (value instanceof Promise) throw notSendable('a promise');
  return sendableObject(value as Record<string, unknown>, depth);
}

function sendableArray(values: readonly unknown[], depth: number): readonly unknown[] {
  let copy: unknown[] | undefined;
  for (let i = 0; i < values.length; i++) {
    const before = values[i];
    const after = sendable(before, depth + 1);
    if (after === before) continue;
    copy ??= [...values];
    copy[i] = after;
  }
  return copy ?? values;
}

function sendableObject(value: Record<string, unknown>, depth: number): Record<string, unknown> {
  let copy: Record<string, unknown> | undefined;
  // In a for-in loop, V8 would discard the optimised code for each new shape, again and again.
  for (const key of Object.keys(value)) {
    const before = value[key];
    const after = sendable(before, depth + 1);
    if (after === before) continue;
    copy ??= { ...value };
    copy[key] = after;
  }
  return copy ?? value;
}

function ownsItsBuffer(bytes: Uint8Array): boolean {
  return bytes.byteLength === bytes.buffer.byteLength;
}

/**
 * Bytes that may be given away with their buffer: `bytes` itself where it owns all of its buffer, else a copy.
 * Buffers of native add-ons and the pool are marked as not transferable.
 */
export function transferable(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return isMovable(bytes) ? bytes : new Uint8Array(bytes);
}

export function isMovable(bytes: Uint8Array): bytes is Uint8Array<ArrayBuffer> {
  const { buffer } = bytes;
  return buffer instanceof ArrayBuffer && ownsItsBuffer(bytes) && !isMarkedAsUntransferable(buffer);
}
