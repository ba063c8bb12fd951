/**
 * `mailbox-scale`: what a mail costs when its mailbox holds none, and when it holds a million.
 *
 * One mailbox is filled in ten slices (the table shows where a cost begins to grow). Then its node and a new one are loaded
 * in alternating rounds. Only those are judged: slices lie minutes apart, and a shared machine changes by a quarter in that time.
 */
import { benchAddress } from '../load/recipients.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Report } from '../report.ts';
import type { Settings } from '../settings.ts';
import { growthVerdicts, memoryVerdict, roundCells, roundHeads } from './growth.ts';
import { alternate, medianRound, type Round, runRound } from './round.ts';
import type { Scenario } from './scenario.ts';
import { serverLabel, withServer } from './servers.ts';

const sliceCount = 10;
/** Twice as fast as 10 sessions: a million mails are to be there within minutes. */
const fillSessions = 50;
/** Accounts: the mailbox that grows, and one for the warm-up. */
const grows = benchAddress(0);
const warms = benchAddress(1);
const accounts = 2;
/** Until V8 has compiled what a mail needs: a new node that is still at it would flatter the full one. */
const warmRounds = 4;

export const mailboxScale: Scenario = {
  what: 'cost per message with 0 to --messages messages in its mailbox',
  defaults: { sessions: [10], sizesKib: [1], modes: ['open'] },
  run: (settings, progress) =>
    withServer(settings, 'ringpost', accounts, async (server) => {
      progress('warm-up');
      await warm(settings, server);
      const slices: Round[] = [];
      const sliceMails = Math.ceil(settings.messages / sliceCount);
      for (let slice = 0; slice < sliceCount; slice++) {
        progress(`slice ${slice + 1} of ${sliceCount}: ${sliceMails} messages`);
        slices.push(await runRound(server, { ...loadOf(settings, grows), sessions: fillSessions, mails: sliceMails }));
      }
      progress('alternating: the empty and the full mailbox');
      return withServer(settings, 'ringpost', accounts, async (fresh) => {
        await warm(settings, fresh);
        const loads = [fresh, server].map((each) => () => runRound(each, loadOf(settings, grows)));
        const [empty = [], full = []] = await alternate(settings.rounds, loads);
        return report(server, sliceMails, slices, empty, full);
      });
    }),
};

function warm(settings: Settings, server: RunningServer): Promise<Round> {
  return runRound(server, { ...loadOf(settings, warms), seconds: warmRounds * settings.seconds, warmupSeconds: 0 });
}

function loadOf(settings: Settings, recipient: string) {
  return {
    sessions: settings.sessions[0] ?? 10,
    sizeBytes: (settings.sizesKib[0] ?? 1) * 1024,
    mode: settings.modes[0] ?? 'open',
    seconds: settings.seconds,
    warmupSeconds: settings.warmupSeconds,
    recipients: [recipient],
    pick: 'round-robin',
  } as const;
}

function report(
  server: RunningServer,
  sliceMails: number,
  slices: readonly Round[],
  empty: readonly Round[],
  full: readonly Round[],
): Report {
  const rows = slices.map((slice, index) => [index * sliceMails, ...roundCells(slice)]);
  const [small, large] = [medianRound(empty), medianRound(full)];
  const mails = sliceMails * sliceCount;
  return {
    servers: [serverLabel(server)],
    tables: [
      { title: 'while one mailbox fills', heads: ['messages stored', ...roundHeads], rows },
      {
        title: 'alternating rounds, medians',
        heads: ['mailbox', ...roundHeads],
        rows: [
          ['empty at first', ...roundCells(small)],
          [`${mails} messages`, ...roundCells(large)],
        ],
      },
    ],
    verdicts: [
      ...growthVerdicts(`a mailbox of ${mails} messages against an empty one on a new node`, small, large),
      memoryVerdict(`a mailbox of ${mails} messages`, [...slices, ...full]),
    ],
    data: { slices, empty, full },
  };
}
