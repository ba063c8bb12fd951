/**
 * Limits the complexity of a JSON text before it is parsed. A size limit is not enough, because `{},{},…` takes twenty times
 * its size as objects.
 *
 * The check is one pass without allocation, and strings do not count. It does not validate the JSON.
 */
import { tooIntricate } from './codes.ts';

/** A thousand recipients with names make 5,000, a hundred attachments 900. Parsed and checked it takes below 100 ms. */
export const jsonMarksMax = 20_000;

const quote = 0x22;
const backslash = 0x5c;
/** Each value has one of these before it, but the first. In UTF-8 no byte of another character looks like one. */
const isMark = new Uint8Array(256);
for (const mark of Buffer.from(',:[{')) isMark[mark] = 1;

/** @throws {OperationError} `tooIntricate` */
export function boundJson(bytes: Uint8Array): void {
  let marks = 0;
  let isInString = false;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!;
    if (byte === quote) isInString = !isInString;
    else if (isInString) {
      // What it escapes ends no string.
      if (byte === backslash) at++;
    } else if (isMark[byte] === 1 && ++marks > jsonMarksMax) throw tooIntricate(jsonMarksMax);
  }
}
