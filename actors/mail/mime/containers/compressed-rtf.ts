/**
 * Expands the compressed RTF of Outlook ([MS-OXRTFCP]).
 *
 * It never throws. The output is at most 8 times the input. Damaged data gives what precedes the damage.
 */
const headerBytes = 16;
const windowBytes = 4_096;
/** A control byte and eight references, 17 bytes, give 136. */
const growthMax = 8;

/** §2.1.2.1: the window starts with this text. */
const dictionary =
  '{\\rtf1\\ansi\\mac\\deff0\\deftab720{\\fonttbl;}{\\f0\\fnil \\froman \\fswiss \\fmodern \\fscript \\fdecor MS Sans Serif' +
  'SymbolArialTimes New RomanCourier{\\colortbl\\red0\\green0\\blue0\r\n\\par \\pard\\plain\\f0\\fs20\\b\\i\\u\\tab\\tx';

/** Returns null for an unknown format. */
export function expandRtf(input: Buffer, bytesMax: number): Buffer | null {
  const format = input.toString('latin1', 8, 12);
  if (format === 'MELA') return input.subarray(headerBytes, headerBytes + bytesMax);
  if (format !== 'LZFu') return null;

  // Some writers state a wrong size, so the end marker decides.
  const output = Buffer.alloc(dictionary.length + Math.min(growthMax * input.length, bytesMax));
  let length = output.write(dictionary, 'latin1');
  // The highest set bit marks how many flags are left.
  let flags = 1;
  for (let at = headerBytes; length < output.length; flags >>= 1) {
    if (flags === 1) flags = 0x100 | (input[at++] ?? 0);
    if (at + (flags & 1) >= input.length) break;
    if ((flags & 1) === 0) {
      output[length++] = input[at++]!;
      continue;
    }

    const reference = input.readUInt16BE(at);
    const distance = (length - (reference >> 4)) & (windowBytes - 1);
    if (distance === 0) break;
    at += 2;
    for (const end = length + (reference & 15) + 2; length < end; length++)
      output[length] = length < distance ? 0 : output[length - distance]!;
  }
  return output.subarray(dictionary.length, length);
}
