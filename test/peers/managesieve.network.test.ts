/** The real sieve-connect manages the scripts of a real node, and the operator's tools know the listener. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox, nodeStatus, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { nodeFor, tempDir } from '../support/process-place.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

const bob = 'bob@example.org';
const script =
  'require ["fileinto", "mailbox"];\r\n# Grüße\r\nif header :contains "subject" "report" { fileinto :create "Work"; }\r\n';

void test(
  'sieve-connect manages scripts, which then filter mail',
  requiresTool('sieve-connect', 'swaks', 'fail2ban-regex'),
  async (t) => {
    const [port, directory] = [await steadyPort(), tempDir(t)];
    const node = await nodeFor(t, { sets: [`managesieve.listen=127.0.0.1:${port}`, 'log.level=info'] });
    await addAccount(node, bob);
    const server = ['--server', '127.0.0.1', '--port', String(port), '--nosrv', '--notlsverify'];
    const attempt = (words: readonly string[], password = testPassword) =>
      runCommand('sieve-connect', [...server, '--user', bob, '--passwordfd', '0', ...words], `${password}\n`);
    const manage = async (...words: string[]) => expectDone(await attempt(words), words.join(' ')).toString();
    const [good, bad, copy] = [join(directory, 'good'), join(directory, 'bad'), join(directory, 'copy')];
    writeFileSync(good, script);
    writeFileSync(bad, 'keep;\nfileinto "Work";\n');

    await manage('--checkscript', '--localsieve', good);
    await manage('--upload', '--localsieve', good, '--remotesieve', 'main');
    const refusal = await attempt(['--upload', '--localsieve', bad, '--remotesieve', 'main']);
    assert.notEqual(refusal.status, 0);
    assert.match(refusal.stderr, /Line 2: .*fileinto.* needs an extension/);
    await manage('--activate', '--remotesieve', 'main');
    assert.equal(await manage('--list'), '"main" ACTIVE\n');
    await manage('--download', '--remotesieve', 'main', '--localsieve', copy);
    assert.equal(readFileSync(copy, 'utf8'), script);

    const mail = ['--server', `127.0.0.1:${node.smtpPort}`, '--from', 'carol@example.net', '--to', bob];
    expectDone(await runCommand('swaks', [...mail, '--helo', 'example.net', '--header', 'Subject: A report']), 'swaks');
    const inWork = await node.cli(['mailbox', 'list', bob, '--folder', 'Work', '--json']);
    assert.equal(JSON.parse(expectDone(inWork, 'mailbox list').toString()).length, 1);
    assert.deepEqual(
      (await listMailbox(node, bob)).filter(({ folder }) => folder === 'INBOX'),
      [],
    );

    await manage('--deactivate');
    await manage('--delete', '--remotesieve', 'main');
    assert.equal(await manage('--list'), '');

    assert.notEqual((await attempt(['--list'], 'wrong-password')).status, 0);
    const [log, filter] = [join(directory, 'log'), join(repositoryRoot, 'packaging/fail2ban/filter.d/ringpost.conf')];
    writeFileSync(log, node.log);
    const banned = expectDone(await runCommand('fail2ban-regex', ['--out', 'ip', log, filter]), 'fail2ban-regex');
    assert.equal(banned.toString().trim(), '127.0.0.1');

    const idle = connect({ host: '127.0.0.1', port });
    t.after(() => idle.destroy());
    await once(
      idle.on('error', () => idle.destroy()),
      'data',
    );
    assert.equal((await nodeStatus(node))['sessions'], 1);
  },
);
