/**
 * Measures the content signals: `node bench/spam/signals.ts CORPUS`.
 *
 * CORPUS has one message per file, in subdirectories with "spam" or "ham" in their names. Signals that need the accounts and
 * domains of a server are left out.
 */
import { signalReasons } from '../../actors/inbound/inspect/signals/detect.ts';
import { type CorpusFile, readCorpusFiles } from '../load/corpus-files.ts';

const junkScore = 5;
const sizesKiB = [2, 8, 32, 128, 512, 8192];

const html = 'Content-Type: text/html; charset=utf-8\r\n\r\n';
/** The start of a message, and what is repeated after it. */
const awkwardShapes: Readonly<Record<string, readonly [string, string]>> = {
  phrases: ['\r\n', 'verify your next of million '],
  'one word': ['\r\n', 'a'],
  'unfinished URLs': ['\r\n', 'www......'],
  'fake letters': [html, 'pаy\u200bp\u200bаl\r\n'],
  'open brackets': [html, '<'],
  'open quotes': [html, '<a href="'],
  'spaces in a tag': [`${html}<a href`, ' '],
  'open comments': [html, '<!--'],
  'deep nesting': [html, '<b style="font-size:0">x</i>'],
  links: [html, '<a href="http://é.example.net">www.example.com</a>'],
  references: [html, '&amp;&#x'],
  parts: ['Content-Type: multipart/mixed; boundary=b\r\n\r\n', '--b\r\n\r\nx\r\n'],
  recipients: ['To: ', 'a@example.org, '],
  fields: ['', 'A: b\r\n'],
};

/** A new view of the bytes, because the parsed author is cached. */
const judge = (bytes: Uint8Array) => signalReasons(bytes.subarray(), junkScore);

/** Returns the mean CPU time per message, in the best of three rounds. */
function cpuMicroseconds(messages: readonly Uint8Array[]): number {
  const rounds = Array.from({ length: 3 }, () => {
    const before = process.cpuUsage();
    for (const bytes of messages) judge(bytes);
    const { user, system } = process.cpuUsage(before);
    return user + system;
  });
  return Math.round(Math.min(...rounds) / messages.length);
}

function printAccuracy(files: readonly CorpusFile[]): void {
  const folders: Record<string, object> = {};
  const hits: Record<string, { spam: number; ham: number }> = {};
  for (const [folder, members] of Map.groupBy(files, ({ path }) => path.split('/')[0]!)) {
    const messages = members.map(({ bytes }) => bytes);
    const verdicts = messages.map(judge);
    for (const { result } of verdicts.flat())
      (hits[result] ??= { spam: 0, ham: 0 })[folder.includes('spam') ? 'spam' : 'ham']++;

    const scores = verdicts.map((reasons) => reasons.reduce((sum, { score = 0 }) => sum + score, 0));
    const junk = scores.filter((score) => score >= junkScore).length;
    folders[folder] = {
      messages: messages.length,
      junk,
      '%': Number(((100 * junk) / messages.length).toFixed(2)),
      'within 1 point': scores.filter((score) => score >= junkScore - 1).length - junk,
      'CPU µs': cpuMicroseconds(messages),
    };
  }
  console.table(folders);
  console.table(hits);
}

function printGrowth(): void {
  const rows = Object.entries(awkwardShapes).map(([name, [start, repeated]]) => {
    const times = sizesKiB.map((size) => {
      const bytes = Buffer.concat([Buffer.from(start), Buffer.alloc(size * 1024, repeated)]);
      return [`${size} KiB`, cpuMicroseconds([bytes, bytes])];
    });
    return [name, Object.fromEntries(times)];
  });
  console.log('CPU µs by size:');
  console.table(Object.fromEntries(rows));
}

const corpus = process.argv[2];
if (corpus === undefined) {
  console.error('Usage: node bench/spam/signals.ts CORPUS');
  process.exitCode = 2;
} else {
  printAccuracy(readCorpusFiles(corpus));
  printGrowth();
}
