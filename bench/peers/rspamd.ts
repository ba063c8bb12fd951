/** rspamd as a milter with only SPF, DKIM, DMARC and a trained Bayesian classifier. It needs `enterOwnNamespaces`. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, freePort } from '../../drill/harness/child.ts';
import { answersTcp } from './bare.ts';

const program = '/usr/bin/rspamd';
const startMsMax = 120_000;

export interface Rspamd {
  readonly child: Child;
  readonly version: string;
  readonly socketPath: string;
  /** @throws {Error} if its log shows that one of the checks has never had a result */
  requireChecks(): void;
}

/** @param samples has the subdirectories `ham` and `spam` */
export async function startRspamd(directory: string, samples: string): Promise<Rspamd> {
  if (!existsSync(program)) throw new Error(`${program} is not installed.`);
  // Its workers run as another user.
  chmodSync(directory, 0o777);
  // The full list of top-level domains takes minutes to compile.
  writeFileSync(join(directory, 'tld.dat'), 'com\nnet\norg\nexample\n');
  const logPath = join(directory, 'rspamd.log');
  const start = async (worker: string, isReady: () => boolean | Promise<boolean>): Promise<Child> => {
    const path = join(directory, 'rspamd.conf');
    writeFileSync(path, `${configuration(directory)}\n${worker}\n`);
    const child = new Child(program, ['-f', '-u', '_rspamd', '-g', '_rspamd', '-c', path], logPath);
    await child.ready('rspamd listens', isReady, startMsMax);
    return child;
  };

  // Two workers would race to create the SQLite databases, so the one that learns runs first.
  const port = await freePort();
  const controller = await start(
    `worker "controller" { bind_socket = "127.0.0.1:${port}"; count = 1; secure_ip = "127.0.0.1"; }`,
    () => answersTcp(port),
  );
  try {
    for (const kind of ['ham', 'spam']) {
      const args = ['-h', `127.0.0.1:${port}`, '-t', '120', '-n', '1', `learn_${kind}`, join(samples, kind)];
      // It exits with an error if a single sample is a duplicate or has no words.
      const { stdout, stderr } = spawnSync('rspamc', args, { encoding: 'utf8' });
      if (!stdout.includes('success = true')) throw new Error(`rspamd has learned no ${kind}: ${stdout}${stderr}`);
    }
  } finally {
    await controller.stop();
  }

  const socketPath = join(directory, 'milter.sock');
  const child = await start(
    `worker "rspamd_proxy" {
      bind_socket = "${socketPath} mode=0666"; count = 1; milter = yes;
      upstream "local" { default = yes; self_scan = yes; }
    }`,
    () => existsSync(socketPath),
  );
  return {
    child,
    socketPath,
    version: /\d\S*/.exec(execFileSync(program, ['--version'], { encoding: 'utf8' }))![0],
    requireChecks() {
      const results =
        readFileSync(logPath, 'latin1')
          .match(/results: .*/g)
          ?.join() ?? '';
      for (const symbol of ['R_SPF_NEUTRAL', 'R_DKIM_ALLOW', 'DMARC_POLICY_ALLOW', 'BAYES_'])
        if (!results.includes(symbol)) throw new Error(`rspamd has never reported ${symbol}.`);
    },
  };
}

const configuration = (directory: string): string => `
  options {
    url_tld = "${directory}/tld.dat"; pidfile = "${directory}/pid"; tempdir = "${directory}";
    hs_cache_dir = "${directory}"; filters = "dkim"; words_decay = 600;
    dns { nameserver = ["127.0.0.1"]; }
  }
  lang_detection { languages = "${directory}/none"; }
  logging { type = console; level = notice; log_format = "results: $symbols"; }
  actions { reject = 15; }
  modules { path = "$PLUGINSDIR/spf.lua"; path = "$PLUGINSDIR/dmarc.lua"; }
  dkim { dkim_cache_size = 2k; }
  spf { spf_cache_size = 2k; }
  dmarc { actions { reject = "reject"; } }
  group "statistics" { symbols { BAYES_SPAM { weight = 5; } BAYES_HAM { weight = -3; } } }
  classifier "bayes" {
    tokenizer { name = "osb"; }
    cache { path = "${directory}/learned.sqlite"; }
    backend = "sqlite3"; min_tokens = 1;
    statfile { symbol = "BAYES_HAM"; spam = false; path = "${directory}/ham.sqlite"; }
    statfile { symbol = "BAYES_SPAM"; spam = true; path = "${directory}/spam.sqlite"; }
  }`;
