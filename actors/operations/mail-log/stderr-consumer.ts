/** Copies mail events to standard error. All other lines are written there by the thread that logs them. */
import { safeText } from '../../../runtime/base/safe-text.ts';
import { LineOutput } from '../../../runtime/observe/line-output.ts';
import type { LogConsumer } from '../../../runtime/observe/logs/record.ts';

/** PIPE_BUF: a longer write could be interleaved with the lines of other threads. */
const pieceBytesMax = 4_096;

export function mailEventsToStderr(): LogConsumer {
  const output = new LineOutput({ fd: 2, isSync: true });
  return {
    take(entries) {
      let piece = '';
      let pieceBytes = 0;
      for (const { record, line } of entries) {
        if (record.event === undefined) continue;
        const text = safeText(line);
        const bytes = Buffer.byteLength(text) + 1;
        if (pieceBytes + bytes > pieceBytesMax) {
          output.write(piece);
          [piece, pieceBytes] = ['', 0];
        }
        piece += `${text}\n`;
        pieceBytes += bytes;
      }
      output.write(piece);
    },
    close: () => Promise.resolve(),
  };
}
