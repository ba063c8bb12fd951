/** The sizes of an office's mail. A message number always gives the same size, and consecutive numbers cover the mix evenly. */

/** Each row is a share of the messages and the range of their attachment. The mean message has about 110 KB. */
const attachments = [
  { share: 0.82, bytesMin: 0, bytesMax: 0 },
  { share: 0.13, bytesMin: 20_000, bytesMax: 250_000 },
  { share: 0.045, bytesMin: 250_000, bytesMax: 2_000_000 },
  { share: 0.005, bytesMin: 2_000_000, bytesMax: 10_000_000 },
] as const;
const attachmentWeights: readonly number[] = attachments.map(({ share }) => share);

export const base64LineBytes = 78;

/** Returns number `index` of a sequence that covers 0 to 1 evenly. Different primes give independent sequences. */
export const spread = (index: number, prime: number): number => (index * Math.sqrt(prime)) % 1;

export function pickByWeight(weights: readonly number[], fraction: number): number {
  let left = fraction * weights.reduce((sum, weight) => sum + weight);
  for (const [index, weight] of weights.entries()) {
    left -= weight;
    if (left < 0) return index;
  }
  return 0;
}

/** Returns 1.5 to 30 KB, evenly on a logarithmic scale. */
export const textBytesOf = (number: number): number => Math.round(1500 * 20 ** spread(number, 3));

/** Returns the number of base64 lines, or 0 for a message without an attachment. */
export function attachmentLinesOf(number: number): number {
  const { bytesMin, bytesMax } = attachments[pickByWeight(attachmentWeights, spread(number, 5))] ?? attachments[0];
  return Math.round((bytesMin + (bytesMax - bytesMin) * spread(number, 7)) / base64LineBytes);
}
