/**
 * Runs mbsync repeatedly against any node while faults are injected, and adds and deletes messages between runs.
 *
 * `uid-watch.ts` compares each result with the earlier ones. An interrupted run is not a failure: the next one resumes it.
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '../../runtime/base/clock.ts';
import { pause } from '../harness/wait.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { runCommand } from '../harness/process-command.ts';
import { testPassword } from '../harness/process-mailboxes.ts';
import { type SeenFolder, UidWatch } from './uid-watch.ts';

export interface MailProgramOptions {
  readonly directory: string;
  readonly address: string;
  /** Nodes with a listener `imap`, as the DNS would tell them. */
  readonly nodes: () => readonly ClusterNode[];
}

export interface MailProgramResult {
  /** Runs that came to their end, and those that a fault broke off. */
  readonly runs: number;
  readonly brokenOff: number;
  /** What mbsync said at the end of the last one that was; empty when none was. */
  readonly lastWords: string;
  /** That the account has ever had. */
  readonly mails: number;
  readonly faults: readonly string[];
}

const runMsMax = 60_000;
/** After the last fault. */
const lastRunMsMax = 180_000;
/** After a run that was broken off. */
const restMs = 100;
const writtenEach = 5;
const deletedEach = 2;

export class MbsyncClient {
  readonly #o: MailProgramOptions;
  readonly #inbox: string;
  readonly #watch = new UidWatch();
  readonly #ids = new Map<string, string>();
  #written = 0;
  #runs = 0;
  #brokenOff = 0;
  #lastWords = '';
  #isEnding = false;
  #work: Promise<void> = Promise.resolve();

  constructor(options: MailProgramOptions) {
    this.#o = options;
    this.#inbox = join(options.directory, 'near', 'INBOX');
    for (const part of ['cur', 'new', 'tmp']) mkdirSync(join(this.#inbox, part), { recursive: true });
  }

  get runs(): number {
    return this.#runs;
  }

  /** @throws {Error} when the first run does not come to its end: then something is wrong before anything was broken */
  async start(): Promise<void> {
    this.#change();
    if (!(await this.#sync())) throw new Error(`mbsync: ${this.#lastWords}`);
    this.#work = (async () => {
      for (let isDone = true; !this.#isEnding; isDone = await this.#sync()) if (isDone) this.#change();
    })();
  }

  /** Ends it after the run that is under way, whatever has become of the nodes. */
  abandon(): void {
    this.#isEnding = true;
  }

  /** To be called when all nodes are well. */
  async finish(): Promise<MailProgramResult> {
    this.#isEnding = true;
    await this.#work;
    const untilMs = systemClock.monotonicMs() + lastRunMsMax;
    let isDone = await this.#sync();
    while (!isDone && systemClock.monotonicMs() < untilMs) isDone = await this.#sync();
    const faults = [...this.#watch.faults, ...(isDone ? [] : ['mbsync no longer completes'])];
    return {
      runs: this.#runs,
      brokenOff: this.#brokenOff,
      lastWords: this.#lastWords,
      mails: this.#watch.mails,
      faults,
    };
  }

  /** @returns whether it came to its end */
  async #sync(): Promise<boolean> {
    const nodes = this.#o.nodes();
    const node = nodes[(this.#runs + this.#brokenOff) % nodes.length];
    if (node === undefined) {
      await pause(restMs);
      return false;
    }
    const words = ['-c', this.#rulesFor(node), '-a'];
    const done = await runCommand('mbsync', words, '', { timeoutMs: runMsMax, environment: { LC_ALL: 'C.UTF-8' } });
    // It refuses to go on with a folder that is another one.
    if (/UIDVALIDITY/i.test(done.stderr)) this.#watch.faults.push(`mbsync: ${done.stderr.trim().slice(0, 300)}`);
    if (done.status !== 0) {
      this.#brokenOff++;
      this.#lastWords = done.stderr.trim().split('\n').at(-1) ?? '';
      await pause(restMs);
      return false;
    }
    this.#runs++;
    this.#watch.see(this.#seen());
    return true;
  }

  #change(): void {
    for (let i = 0; i < writtenEach; i++) {
      const id = `${++this.#written}@program.example`;
      const mail = `From: <${this.#o.address}>\nMessage-ID: <${id}>\nSubject: written ${this.#written}\n\nMail ${id}.\n`;
      writeFileSync(join(this.#inbox, 'cur', `${this.#written}.near:2,S`), mail);
    }
    // Those that are on the server, too.
    const synced = this.#files().filter((file) => /,U=\d+:2,[^T]*$/.test(file));
    for (const file of synced.slice(0, synced.length > writtenEach ? deletedEach : 0)) {
      this.#watch.giveUp(this.#idOf(file));
      renameSync(join(this.#inbox, file), join(this.#inbox, `${file}T`));
    }
  }

  /** The server's side, as the program has noted it down. */
  #seen(): SeenFolder {
    const near = new Map(this.#files().map((file) => [/,U=(\d+)/.exec(file)?.[1], file]));
    const state = readFileSync(join(this.#inbox, '.mbsyncstate'), 'utf8');
    const mails = new Map<number, string>();
    for (const [, uid, nearUid] of state.matchAll(/^(\d+) (\d+) /gm)) {
      const file = near.get(nearUid);
      if (uid !== '0' && file !== undefined) mails.set(Number(uid), this.#idOf(file));
    }
    return { uidValidity: Number(/^FarUidValidity (\d+)/m.exec(state)?.[1]), mails };
  }

  /** `cur/name` */
  #files(): string[] {
    return ['cur', 'new'].flatMap((part) => readdirSync(join(this.#inbox, part)).map((name) => `${part}/${name}`));
  }

  #idOf(file: string): string {
    // Without what changes of its name: its flags, and which of the two it is in.
    const name = file.replace(/^\w+\//, '').replace(/:2,.*/, '');
    let id = this.#ids.get(name);
    if (id === undefined) {
      const text = readFileSync(join(this.#inbox, file), 'latin1');
      this.#ids.set(name, (id = /^Message-ID: (<.*>)/im.exec(text)?.[1] ?? `none in ${name}`));
    }
    return id;
  }

  #rulesFor(node: ClusterNode): string {
    const { directory, address } = this.#o;
    const path = join(directory, 'mbsyncrc');
    const near = join(directory, 'near');
    const rules = [
      ...['IMAPAccount far', 'Host 127.0.0.1', `Port ${node.portOf('imap')}`, `User ${address}`],
      ...[`Pass "${testPassword}"`, 'SSLType None', 'Timeout 30', '', 'IMAPStore far', 'Account far', ''],
      ...['MaildirStore near', `Path ${near}/`, `Inbox ${near}/INBOX`, 'SubFolders Verbatim', ''],
      ...['Channel all', 'Far :far:', 'Near :near:', 'Patterns INBOX', 'Expunge Both', 'SyncState *', ''],
    ];
    writeFileSync(path, rules.join('\n'));
    return path;
  }
}
