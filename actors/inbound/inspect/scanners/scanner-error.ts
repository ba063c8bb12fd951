/** The failure of a content filter, and the cleaning of text that comes from one. */

/** The filter is unreachable, too slow, or sent something invalid. Any other error is a bug, and always defers the message. */
export class ScannerError extends Error {
  override readonly name = 'ScannerError';
}

/** Returns one line of printable ASCII, which is safe in an SMTP reply, a trace or a terminal. */
export function printable(text: string, charactersMax = 200): string {
  return text
    .slice(0, charactersMax)
    .replaceAll(/[^!-~]+/g, ' ')
    .trim();
}

/** Converts a socket error or the reason of an abort. */
export function asScannerError(cause: unknown): ScannerError {
  if (cause instanceof ScannerError) return cause;
  const { code, message } = cause as NodeJS.ErrnoException;
  return new ScannerError(printable(typeof code === 'string' ? code : message), { cause });
}
