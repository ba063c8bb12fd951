/** The real fail2ban-regex reads the log of a real node, after failed logins over each protocol. */
// Tier: long
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { addAccount, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { nodeFor, tempDir } from '../support/process-place.ts';

const filter = join(repositoryRoot, 'packaging/fail2ban/filter.d/ringpost.conf');
/** A user name that holds a log line of its own, with another address and date. */
const misleadingName =
  '{"level":"info","time":"2001-01-01T00:00:00.000Z","thread":"a","client":"192.0.2.9","protocol":"smtp","reason":"badCredentials",';

void test(
  'fail2ban finds each failed login, and only its real address',
  requiresTool('fail2ban-regex', 'curl'),
  async (t) => {
    const [smtp, imap, pop3] = [await steadyPort(), await steadyPort(), await steadyPort()];
    // The SMTP listener sees its clients as IPv4-mapped addresses, as one on all interfaces does.
    const sets = [
      `submissions.listen=[::ffff:127.0.0.1]:${smtp}`,
      `imaps.listen=127.0.0.1:${imap},[::1]:${imap}`,
      `pop3s.listen=127.0.0.1:${pop3}`,
    ];
    const node = await nodeFor(t, { sets: [...sets, 'log.level=info'] });
    await addAccount(node, 'bob@example.org');
    const places = [
      ['smtps', `${smtp}`],
      ['imaps', `${imap}`],
      ['pop3s', `${pop3}`],
      ['http', `${node.httpPort}/v1/folders`],
    ] as const;
    const curl = (...words: string[]) => runCommand('curl', ['--silent', '--insecure', '--noproxy', '*', ...words]);
    const expected: string[] = [];
    for (const [i, [scheme, place]] of places.entries()) {
      const logIn = (from: string, user: string, password: string) =>
        curl(
          '--interface',
          from,
          `${scheme}://${encodeURIComponent(user)}:${encodeURIComponent(password)}@127.0.0.1:${place}`,
        );
      const address = `127.0.0.${10 + i}`;
      await logIn(address, 'bob@example.org', 'wrong-password');
      await logIn(address, misleadingName, 'wrong-password');
      await logIn('127.0.0.99', 'bob@example.org', testPassword);
      expected.push(address, address);
    }
    await curl('--oauth2-bearer', 'wrong-token', `http://127.0.0.1:${node.httpPort}/v1/folders`);
    await curl('--user', 'bob@example.org:wrong-password', `imaps://[::1]:${imap}`);
    expected.push('127.0.0.1', '::1');
    assert.doesNotMatch(node.log, /wrong-password|wrong-token/);

    const path = join(tempDir(t), 'log');
    // fail2ban puts the host and the process before a journal entry, as syslog does in a file.
    for (const header of ['', 'mx1 ringpost[812]: ', 'Jan  5 10:00:00 mx1 ringpost[812]: ']) {
      writeFileSync(path, node.log.replace(/^(?=.)/gm, header));
      const found = expectDone(
        await runCommand('fail2ban-regex', ['--out', '<ip> <time>', path, filter]),
        'fail2ban-regex',
      );
      const rows = found
        .toString()
        .trim()
        .split('\n')
        .map((row) => row.split(' '));
      assert.deepEqual(
        rows.map(([address]) => address),
        expected,
        header,
      );
      const logged = [...node.log.matchAll(/"time":"([^"]+)".*"login failed"/g)].map(([, time = '']) =>
        Date.parse(time),
      );
      assert.deepEqual(
        rows.map(([, seconds]) => Math.floor(Number(seconds))),
        logged.map((ms) => Math.floor(ms / 1_000)),
      );
    }
  },
);
