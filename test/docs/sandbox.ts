/**
 * Runs the commands of one page in bash, as if on several machines.
 *
 * Each example host gets its own loopback address and its own directory, so pages can run side by side and need no privileges.
 * Name servers and example relays are mapped to a loopback address where nothing listens, so no example reaches the network.
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child, nodeProgram, repositoryRoot } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { until } from '../../drill/harness/wait.ts';
import { runInProcess } from '../compatibility/surface/command-line.ts';
import type { Example } from './markdown.ts';

const waitMsMax = 180_000;
const dataDirectory = '/var/lib/ringpost';
const httpPort = 8025;
/** Added to ports below 1024. */
const portOffset = 10_000;
const messageId = /\b0[0-9a-hjkmnp-tv-z]{25}\b/;

/** Values that one command prints and a later one uses, by the variable that holds them. */
const printedValues: Readonly<Record<string, RegExp>> = {
  JOIN_TOKEN: /\brp1\.[\w.-]+/,
  TOKEN: /\brp_[\w.-]+/,
  PASSWORD: /\b[0-9a-z]{5}(?:-[0-9a-z]{5}){3}\b/,
  MESSAGE_ID: messageId,
};

interface RunningNode {
  readonly child: Child;
  readonly directory: string;
}

interface ClusterStatus {
  readonly problems: readonly unknown[];
  readonly shards: { readonly total: number; readonly atGoal: number; readonly served: number };
}

export class Sandbox {
  readonly #root = mkdtempSync(join(tmpdir(), 'rp-docs-'));
  readonly #network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  readonly #values = new Map<string, string>();
  /** Variables that the page has assigned. A word in capitals with such a name is a placeholder. */
  readonly #placeholders = new Set(['MESSAGE_ID']);
  readonly #nodes = new Map<string, RunningNode>();
  readonly #children: Child[] = [];
  readonly #hasDataVariable: boolean;

  /** @param hasDataVariable whether RINGPOST_DATA is set on every host */
  constructor(hasDataVariable: boolean) {
    this.#hasDataVariable = hasDataVariable;
    const launcher = `#!/bin/sh\nexec '${nodeProgram()}' '${repositoryRoot}bin/ringpost.mjs' "$@"\n`;
    mkdirSync(join(this.#root, 'bin'));
    writeFileSync(join(this.#root, 'bin/ringpost'), launcher, { mode: 0o755 });
  }

  /** @throws {Error} if the command does not end as the page says */
  async run({ host, command, output }: Pick<Example, 'host' | 'command' | 'output'>): Promise<void> {
    if (command === 'settle') return this.#settle();
    if (command === 'crash') return this.#nodeOf(host).child.kill();
    if (command === 'stop') return this.#nodeOf(host).child.stop(waitMsMax);
    const local = this.#localize(host, command);
    const errorCode = /^ringpost: [^]*\[(\w+)\]$/m.exec(output)?.[1];
    if (errorCode === undefined && /^ringpost (start|quickstart)\b(?!.*--help)/.test(local))
      return this.#start(host, local);
    const result = await runCommand('env', this.#shell(host, `${local}\nexport -p > ~/.variables`), '', {
      timeoutMs: waitMsMax,
    });
    if (errorCode === undefined) {
      this.#remember(command, expectDone(result, local).toString('utf8'));
    } else {
      assert.notEqual(result.status, 0, `The page shows the error ${errorCode}, but the command succeeded.`);
      assert.ok(result.stderr.includes(`[${errorCode}]`), `Expected the error ${errorCode}: ${result.stderr}`);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.kill()));
    rmSync(this.#root, { recursive: true, force: true });
  }

  #nodeOf(host: string): RunningNode {
    const node = this.#nodes.get(host);
    assert.ok(node !== undefined, `No node was started on ${host}.`);
    return node;
  }

  #addressOf(host: string): string {
    return `${this.#network}.${isWitness(host) ? 9 : host.slice(1)}`;
  }

  /** Replaces the addresses, ports, directories and placeholders of an example. */
  #localize(host: string, command: string): string {
    const own = this.#addressOf(host);
    const port = (text: string): number => Number(text) + (Number(text) < 1024 ? portOffset : 0);
    return command
      .replace(/^npx ringpost\b/, 'ringpost')
      .replaceAll(/(?<=^|[\s=:'"])\/(?=(?:var|etc|opt|srv|mnt|tmp|backups?)\b)/g, `${this.#root}/${host}/`)
      .replaceAll(/\b127\.0\.0\.1\b|(?<=\/\/)localhost\b|(?<=listen=)(?=:\d)/g, own)
      .replaceAll(/\b192\.0\.2\.(?=\d)/g, `${this.#network}.`)
      .replaceAll(/(?<=--server )(n\d)\b/g, (name) => `${this.#addressOf(name)}:2525`)
      .replaceAll(/\b[\w.-]+\.example(?:\.\w+)?(?=:\d)/g, `${this.#network}.254`)
      .replaceAll(/(?<=\b127\.\d+\.\d+\.\d+:)\d+/g, (text) => String(port(text)))
      .replaceAll('rp1.…', '$JOIN_TOKEN')
      .replace(messageId, 'MESSAGE_ID')
      .replaceAll(/(?<=[ /])[A-Z][A-Z_]+\b(?!=)/g, (word) => (this.#placeholders.has(word) ? `$${word}` : word));
  }

  /** Returns the arguments of `env` that run a script on a host. The environment of the test is not passed on. */
  #shell(host: string, script: string): string[] {
    const [home, address] = [join(this.#root, host), this.#addressOf(host)];
    mkdirSync(home, { recursive: true });
    const variables = {
      PATH: `${this.#root}/bin:${process.env.PATH}`,
      HOME: home,
      RINGPOST_DATA: this.#hasDataVariable ? home + dataDirectory : undefined,
      RINGPOST_NODE_HOST: host,
      RINGPOST_HOSTNAME: `${host}.example.org`,
      RINGPOST_DNS_SERVERS: `${this.#network}.254:${53 + portOffset}`,
      RINGPOST_SMTP_THREADS: '1',
      RINGPOST_SMTP_LISTEN: `${address}:2525`,
      RINGPOST_HTTP_LISTEN: `${address}:${httpPort}`,
      RINGPOST_IMAP_LISTEN: host === 'n1' ? `${address}:1143` : undefined,
    };
    const assignments = Object.entries(variables).flatMap(([name, value]) => (value ? [`${name}=${value}`] : []));
    const values = [...this.#values].map(([name, value]) => `${name}=${value}`);
    const prelude = `cd; [ ! -f .variables ] || . ./.variables; ${values.join(' ')}\nset -aeo pipefail`;
    return ['-i', ...assignments, 'bash', '--norc', '-c', `${prelude}\n${script}`];
  }

  #remember(command: string, printed: string): void {
    const assigned = /^(?:export )?([A-Z_]+)=/.exec(command)?.[1];
    if (assigned !== undefined) {
      this.#placeholders.add(assigned);
      this.#values.delete(assigned);
    }
    for (const [name, pattern] of Object.entries(printedValues)) {
      // Status screens and queue lists print other ids of the same form.
      if (name === 'MESSAGE_ID' && !/^(swaks|curl)\b|\bringpost send\b/.test(command)) continue;
      const value = pattern.exec(printed)?.[0];
      if (value !== undefined) this.#values.set(name, value);
    }
  }

  async #start(host: string, command: string): Promise<void> {
    const home = join(this.#root, host);
    const foreground = command.replace(/\s+#.*$/, '').replace(/\s*&$/, '');
    const log = join(this.#root, `${host}-${this.#children.length}.log`);
    const child = new Child('env', this.#shell(host, `exec ${foreground}`), log);
    const directory = /--data (\S+)/.exec(command)?.[1] ?? home + dataDirectory;
    this.#children.push(child);
    this.#nodes.set(host, { child, directory });
    // A witness has no HTTP listener.
    const isReady = async (): Promise<boolean> =>
      isWitness(host)
        ? (await clusterStatusOf(directory)) !== null
        : fetch(`http://${this.#addressOf(host)}:${httpPort}/readyz`).then(
            ({ ok }) => ok,
            () => false,
          );
    await child.ready(`${host} becomes ready`, isReady, waitMsMax);
  }

  /** Waits until a running node reports no problems, and every shard is served and has its replicas in place. */
  async #settle(): Promise<void> {
    const node = [...this.#nodes.values()].find(({ child }) => child.ended === undefined);
    assert.ok(node !== undefined, 'No node is running.');
    const isSettled = async (): Promise<boolean> => {
      const status = await clusterStatusOf(node.directory);
      if (status === null) return false;
      const { total, served, atGoal } = status.shards;
      // A standby that has just joined has no shards yet, and so no problem.
      const isStandbyPending = Boolean(status.standby?.nodes.length) && !status.standby?.isComplete;
      return status.problems.length === 0 && served === total && atGoal === total && !isStandbyPending;
    };
    await until('the cluster has no problems', isSettled, waitMsMax, 250);
  }
}

const isWitness = (host: string): boolean => host.startsWith('w');

async function clusterStatusOf(directory: string): Promise<ClusterStatus | null> {
  const { stdout } = await runInProcess(['cluster', 'status', '--json', '--data', directory]);
  return stdout.length === 0 ? null : (JSON.parse(stdout.toString('utf8')) as ClusterStatus);
}
