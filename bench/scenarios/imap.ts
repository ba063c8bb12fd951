/**
 * `imap`: what a mail program waits for, in a mailbox of --messages mails, against a peer that holds the same ones.
 *
 * Both mailboxes are filled over IMAP and read once, which is told by itself: a server may make then what it needs later.
 * Alternating rounds follow, each with one connection for reading, then APPEND on one connection and on --sessions.
 */
import { targets } from '../targets.ts';
import type { ImapTask } from '../load/imap/main.ts';
import { operations } from '../load/imap/operations.ts';
import { spawnImapLoad } from '../load/spawn.ts';
import { median, ratio } from '../measure/medians.ts';
import type { RunningServer, ServerName } from '../peers/server.ts';
import type { Report, Verdict } from '../report.ts';
import type { Settings } from '../settings.ts';
import { alternate } from './round.ts';
import type { Scenario } from './scenario.ts';
import { costOf, serverLabel, syncDisks, withServers } from './servers.ts';

interface ImapRound {
  readonly ms: Readonly<Record<string, number>>;
  /** Mails a second. */
  readonly appendOne: number;
  readonly appendSeveral: number;
}

interface Measured {
  readonly server: ServerName;
  readonly label: string;
  readonly fillPerSecond: number;
  /** The first reading. */
  readonly first: Readonly<Record<string, number>>;
  readonly rounds: readonly ImapRound[];
  readonly rssAnonMib: number;
}

export const imap: Scenario = {
  what: 'SELECT, FETCH, SEARCH and APPEND in a mailbox of --messages messages',
  defaults: { sessions: [10], sizesKib: [10], modes: ['open'], seconds: 2, messages: 10_000 },
  run(settings, progress) {
    const names: ServerName[] = [...(settings.hasRingpost ? (['ringpost'] as const) : []), ...settings.peers];
    const measureAll = async (running: readonly RunningServer[]): Promise<Report> => {
      const filled = new Map<ServerName, Pick<Measured, 'fillPerSecond' | 'first'>>();
      for (const server of running) {
        progress(`${server.name}: appending ${settings.messages} messages, then reading them once`);
        const { mailsPerSecond } = await load(settings, server, { kind: 'fill', ...sizeOf(settings) });
        const { ms } = await load(settings, server, { kind: 'read', messages: settings.messages, turn: 0 });
        filled.set(server.name, { fillPerSecond: mailsPerSecond, first: ms });
      }
      progress(`${settings.rounds} rounds of each`);
      const rounds = await alternate(
        settings.rounds,
        running.map((server) => rounder(settings, server)),
      );
      return report(
        settings,
        running.map((server, index) => ({
          server: server.name,
          label: serverLabel(server),
          rounds: rounds[index]!,
          ...filled.get(server.name)!,
          rssAnonMib: costOf(server).rssAnonBytes / 2 ** 20,
        })),
      );
    };
    return withServers(settings, names, 1, measureAll, { hasImap: true });
  },
};

const sizeOf = ({ messages, sessions }: Settings) => ({ messages, connections: sessions[0] ?? 10 });

async function load(settings: Settings, server: RunningServer, task: ImapTask) {
  if (server.imapPort === undefined) throw new Error(`${server.name} does not support IMAP. Use --peer dovecot.`);
  const result = await spawnImapLoad({
    ...task,
    port: server.imapPort,
    sizeBytes: (settings.sizesKib[0] ?? 10) * 1024,
  });
  await server.settle();
  await syncDisks();
  return result;
}

/** Each round reads what no round before has asked for, and appends to folders of its own. */
function rounder(settings: Settings, server: RunningServer): () => Promise<ImapRound> {
  let turn = 0;
  return async () => {
    turn += 1;
    const { ms } = await load(settings, server, { kind: 'read', messages: settings.messages, turn });
    const append = async (connections: number): Promise<number> => {
      const task = {
        kind: 'append',
        connections,
        seconds: settings.seconds,
        folder: `r${turn}c${connections}`,
      } as const;
      return (await load(settings, server, task)).mailsPerSecond;
    };
    return { ms, appendOne: await append(1), appendSeveral: await append(settings.sessions[0] ?? 10) };
  };
}

const appendOf = ({ rounds }: Measured, which: 'appendOne' | 'appendSeveral'): number =>
  median(rounds.map((round) => round[which]));
const msOf = ({ rounds }: Measured, name: string): number => median(rounds.map(({ ms }) => ms[name]!));

function report(settings: Settings, measured: readonly Measured[]): Report {
  const [ours, ...peers] = measured;
  const several = `on ${settings.sessions[0] ?? 10} connections`;
  const heads = (what: string, unit: string): string[] => [
    what,
    ...measured.map(({ server }) => `${server} ${unit}`),
    ...peers.map(({ server }) => `ratio to ${server}`),
  ];
  const row = (name: string, of: (one: Measured) => number) => [
    ...[name, ...measured.map(of)],
    ...peers.map((peer) => ratio(of(ours!), of(peer))),
  ];
  return {
    servers: measured.map(({ label }) => label),
    tables: [
      {
        title: 'time of one command on one connection, medians (less is better)',
        heads: heads('command', 'ms'),
        rows: operations.map(({ name }) => row(name, (one) => msOf(one, name))),
      },
      {
        title: 'time of the first command after the mailbox was filled',
        heads: heads('command', 'ms'),
        rows: operations.map(({ name }) => row(name, ({ first }) => first[name]!)),
      },
      {
        title: 'messages per second, medians (more is better)',
        heads: heads('APPEND', 'msg/s'),
        rows: [
          row('on 1 connection', (one) => appendOf(one, 'appendOne')),
          row(several, (one) => appendOf(one, 'appendSeveral')),
          row(`${several}, filling INBOX`, ({ fillPerSecond }) => fillPerSecond),
        ],
      },
      {
        title: 'memory at the end',
        heads: heads('RssAnon', 'MiB'),
        rows: [row('all processes', ({ rssAnonMib }) => rssAnonMib)],
      },
    ],
    verdicts: ours?.server === 'ringpost' ? peers.flatMap((peer) => verdicts(ours, peer, several)) : [],
    data: measured,
  };
}

function verdicts(ours: Measured, peer: Measured, several: string): Verdict[] {
  const { timeRatioMax, appendRatioMin } = targets.imap;
  const times = Object.entries(timeRatioMax).map(([name, max]): Verdict => {
    const found = ratio(msOf(ours, name), msOf(peer, name));
    return {
      holds: found <= max,
      text: `${name}: ${found.toFixed(2)} of ${peer.server}'s time (target: at most ${max})`,
    };
  });
  const rates = (
    [
      ['on 1 connection', 'appendOne', appendRatioMin.one],
      [several, 'appendSeveral', appendRatioMin.several],
    ] as const
  ).map(([name, which, min]): Verdict => {
    const found = ratio(appendOf(ours, which), appendOf(peer, which));
    return {
      holds: found >= min,
      text: `APPEND ${name}: ${found.toFixed(2)} of ${peer.server}'s rate (target: at least ${min})`,
    };
  });
  return [...times, ...rates];
}
