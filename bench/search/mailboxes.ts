/** Fills Ringpost, Dovecot and notmuch with the same copies of a corpus. */
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { benchAddress } from '../load/recipients.ts';
import { servers } from '../peers/peers.ts';
import type { RunningServer, ServerName } from '../peers/server.ts';
import { type IndexingCost, measureIndexing, runOn, stopIndexing } from './indexing.ts';

/** Names the data directories that hold one mailbox of this size. */
export interface Store {
  readonly root: string;
  readonly messages: number;
  readonly sets: readonly string[];
}

export interface Filling extends Store {
  readonly corpus: readonly Buffer[];
  readonly progress: (text: string) => void;
}

export interface RingpostLoad extends IndexingCost {
  readonly importedPerSecond: number;
}

const directoryOf = ({ root, messages }: Store, name: string): string => join(root, `${name}-${messages}`);

/** Starts the server on its filled directory, and stops it afterwards. */
export async function withStarted<T>(
  filling: Store,
  name: ServerName,
  use: (server: RunningServer) => Promise<T>,
): Promise<T> {
  const server = await servers[name]({
    dataDir: directoryOf(filling, name),
    accounts: 1,
    sets: filling.sets,
    hasImap: true,
  });
  try {
    return await use(server);
  } finally {
    await server.stop();
  }
}

export async function fillRingpost(filling: Filling): Promise<RingpostLoad> {
  const importMs = await once(filling, 'ringpost', 'filled', () =>
    withStarted(filling, 'ringpost', async (server) => {
      await stopIndexing(server);
      let ms = 0;
      for (const maildir of maildirs(filling, 'ringpost')) {
        const startMs = performance.now();
        await runOn(server, 'mailbox', 'import', benchAddress(0), maildir, '--folder', 'INBOX', '--no-train');
        ms += performance.now() - startMs;
        rmSync(maildir, { recursive: true });
      }
      return ms;
    }),
  );
  filling.progress('ringpost: indexing');
  const cost = await once(filling, 'ringpost', 'indexed', () => withStarted(filling, 'ringpost', measureIndexing));
  return { ...cost, importedPerSecond: (filling.messages * 1000) / importMs };
}

export async function fillDovecot(filling: Filling): Promise<void> {
  const command = ['-c', join(directoryOf(filling, 'dovecot'), 'dovecot.conf'), 'import', '-u', benchAddress(0)];
  await once(filling, 'dovecot', 'filled', () =>
    withStarted(filling, 'dovecot', async () => {
      for (const maildir of maildirs(filling, 'dovecot')) {
        // Dovecot runs as another user, and writes its list of UIDs there.
        chmodSync(maildir, 0o777);
        execFileSync('doveadm', [...command, `maildir:${maildir}:INDEX=MEMORY`, '', 'all']);
        rmSync(maildir, { recursive: true });
      }
    }),
  );
}

/** Returns a function that runs notmuch on the filled database. */
export async function fillNotmuch(filling: Filling): Promise<(words: readonly string[]) => string> {
  const directory = directoryOf(filling, 'notmuch');
  const config = join(directory, 'config');
  const notmuch = (words: readonly string[]): string =>
    execFileSync('notmuch', [`--config=${config}`, ...words], {
      encoding: 'latin1',
      maxBuffer: Infinity,
      stdio: 'pipe',
    });
  await once(filling, 'notmuch', 'filled', async () => {
    writeFileSync(config, `[database]\npath=${directory}\n[new]\nignore=config\n`);
    for (const _maildir of maildirs(filling, 'notmuch')) notmuch(['new', '--quiet']);
  });
  return notmuch;
}

/** Runs a step unless an earlier run with `--keep` has recorded its result. An interrupted filling starts again. */
export async function once<T>(
  filling: Store,
  name: string,
  step: 'filled' | 'indexed',
  run: () => Promise<T>,
): Promise<T> {
  const directory = directoryOf(filling, name);
  const record = join(directory, `${step}.json`);
  if (!existsSync(record)) {
    if (step === 'filled') rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    writeFileSync(record, JSON.stringify((await run()) ?? null));
  }
  return JSON.parse(readFileSync(record, 'utf8')) as T;
}

/** Writes one Maildir for each copy of the corpus. Each copy has its own Message-IDs, so that no store treats it as a duplicate. */
function* maildirs(filling: Filling, name: string): Generator<string> {
  const { corpus, messages, progress } = filling;
  for (let first = 0; first < messages; first += corpus.length) {
    progress(`${name}: ${first} of ${messages} messages stored`);
    const maildir = join(directoryOf(filling, name), `copy-${first}`);
    for (const part of ['cur', 'new', 'tmp']) mkdirSync(join(maildir, part), { recursive: true });
    for (const [at, bytes] of corpus.slice(0, messages - first).entries()) {
      const text = bytes
        .toString('latin1')
        .replace(/^(message-id|in-reply-to|references):.*(\r\n[ \t].*)*/gim, (field) =>
          field.replaceAll('<', `<${first}.`),
        );
      const path = join(maildir, 'cur', `${1_000_000_000 + first + at}.bench:2,S`);
      writeFileSync(path, `X-Number: ${first + at}\r\n${text}`, 'latin1');
    }
    yield maildir;
  }
}
