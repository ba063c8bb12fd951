/**
 * The output of `npm run release`, installed in a container with systemd.
 *
 * With PACKAGES=DIR it tests the packages in that directory instead of building them.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync, copyFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { requiresTool } from '../../drill/harness/tools.ts';
import manifest from '../../package.json' with { type: 'json' };
import { checkVersions } from '../../packaging/release.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { writeCertificate } from '../support/process-certificate.ts';
import { requiresMount, tempDir } from '../support/process-place.ts';
import { Container } from './container/container.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../..');
const dpkg = 'dpkg --no-triggers --force-unsafe-io';
const asNobody = 'setpriv --reuid nobody --regid nogroup --clear-groups env HOME=/nonexistent';
const mainPid = 'systemctl show ringpost --value --property MainPID';
const storeKey = '/etc/ringpost/keys/store.key';
const setup = 'ringpost setup ann@example.org --hostname mx1.example.org';

const send = (system: Container, subject: string): Promise<string> =>
  system.run(`swaks --server 127.0.0.1:25 --from bob@example.net --to ann@example.org --h-Subject ${subject}`);
const untilStored = (system: Container, subject: string): Promise<void> =>
  system.until(`ringpost mailbox list ann@example.org | grep ${subject}`);

const assertServesWebPages = (system: Container): Promise<string> =>
  system.run('/usr/lib/ringpost/libexec/node /shared/web-files.mts http://127.0.0.1:8080');

async function untilServing(system: Container): Promise<void> {
  await system.until('swaks --server 127.0.0.1:25 --from bob@example.net --to ann@example.org --quit-after RCPT');
}

async function assertRefused(system: Container, script: string, expected: RegExp): Promise<void> {
  const { status, errors } = await system.attempt(script);
  assert.match(errors, expected);
  assert.equal(status, 1);
}

async function assertServiceOwnsData(system: Container): Promise<void> {
  assert.equal(
    await system.run('find /var/lib/ringpost /var/cache/ringpost ! -user ringpost -o ! -group ringpost'),
    '',
  );
}

async function installs(system: Container): Promise<void> {
  assert.match(await system.run(`${dpkg} --install /shared/ringpost_*.deb`), /sudo ringpost setup/);
  assert.equal(await system.run('ls -A /var/lib/ringpost'), '');
  assert.equal((await system.attempt('systemctl is-active ringpost')).output, 'inactive');
  assert.equal(await system.run('systemd-analyze verify --recursive-errors=no ringpost.service 2>&1'), '');
  await assertRefused(system, 'ringpost start', /\[notSetUp\]/);
  await assertRefused(system, `${asNobody} ${setup}`, /with sudo.*\[notPermitted\]/s);
  assert.equal(await system.run('ls -A /var/lib/ringpost'), '');
}

async function servesPort25(system: Container): Promise<void> {
  await system.run('install -g ringpost -m 0640 /shared/mx1.crt /shared/mx1.key /etc/ringpost');
  await system.run('install -d -o ringpost -g ringpost -m 0700 /var/backups/ringpost');
  await system.run(`cd ~; ${setup} --tls-certificate /etc/ringpost/mx1.crt --tls-key /etc/ringpost/mx1.key`);
  assert.equal(await system.run(`stat -c '%U %a' ${storeKey}`), 'ringpost 600');
  await system.run('ringpost token create');
  await assertServiceOwnsData(system);
  await system.run('systemctl enable --now ringpost');
  await untilServing(system);
  await send(system, 'before-upgrade');
  await untilStored(system, 'before-upgrade');
  await system.run('! grep -r before-upgrade /var/lib/ringpost');
  await assertServesWebPages(system);
  const pid = await system.run(mainPid);
  assert.equal(await system.run(`ps -o user= -p ${pid}`), 'ringpost');
  assert.match(await system.run('ss -Hltnp sport = :25'), new RegExp(`pid=${pid},`));
  await assertRefused(system, `${asNobody} ringpost status`, /with sudo.*\[notPermitted\]/s);
}

async function worksInSandbox(system: Container): Promise<void> {
  const pid = await system.run(mainPid);
  assert.match(await system.run(`cat /proc/${pid}/status`), /^CapEff:\s+0+400$.*^Seccomp:\s+2$/ms);
  const greeting = await system.run(
    'swaks --server 127.0.0.1:465 --tls-on-connect --tls-get-peer-cert --quit-after EHLO',
  );
  const certificateLine = await system.run('sed -n 3p /shared/mx1.crt');
  assert.ok(greeting.includes(certificateLine), 'the service presents the certificate file');
  await system.run('ringpost backup keygen /etc/ringpost/backup.key; chown ringpost /etc/ringpost/backup.key');
  await system.run('ringpost set backup.keyFile /etc/ringpost/backup.key');
  await system.run('ringpost set backup.target /var/backups/ringpost');
  await system.until(`ringpost status --json | grep '"lastVerify": {'`);
  assert.match(await system.run('ringpost doctor --only fallbacks --strict'), /^ok +fallbacks +checked /);
}

async function providesSendmail(system: Container): Promise<void> {
  // Unlike dpkg, apt removes the machine's own mail transport agent from the overlay.
  await system.run('apt-get install --yes --no-install-recommends /shared/ringpost-sendmail_*.deb');
  await system.run(
    `printf 'To: ann@example.org\\nSubject: from-cron\\n\\nHello\\n' | ${asNobody} PATH= /usr/sbin/sendmail -t -i`,
  );
  await untilStored(system, 'from-cron');
  await system.run('mailq; newaliases; systemctl stop ringpost');
  await system.run(`echo 'Subject: from-spool' | ${asNobody} PATH= /usr/sbin/sendmail ann@example.org`);
  assert.equal(await system.run('stat -c "%U %G %a" /var/spool/ringpost/*'), 'nobody ringpost 640');
  assert.match(await system.run('mailq'), /waiting in the spool/);
  const asOther = 'setpriv --reuid=7001 --regid=7001 --clear-groups';
  assert.match(await system.run(`${asOther} mailq`), /^[^@]*in 1 Request\.$/);
  for (const command of ['cat', 'rm -f', 'cp -f /etc/passwd'])
    await assertRefused(system, `${asOther} ${command} /var/spool/ringpost/*`, /denied|not permitted/);
  await system.run('systemctl start ringpost');
  await untilStored(system, 'from-spool');
  await system.until('test -z "$(ls /var/spool/ringpost)"');
  assert.match(await system.run('systemctl show ringpost --property After'), /time-sync\.target/);
}

async function documentsCommands(system: Container): Promise<void> {
  const page = await system.attempt('MANWIDTH=200 man --warnings ringpost');
  assert.match(page.output, /ringpost account add <address>.*--password-stdin/s);
  assert.equal(page.errors, '');
  const shells = {
    bash: (line: string) =>
      `. /usr/share/bash-completion/completions/ringpost; COMP_WORDS=(${line}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _ringpost; echo "\${COMPREPLY[@]}"`,
    zsh: (line: string) => `TERM=xterm timeout 60 zsh /shared/complete.zsh '${line}'`,
    fish: (line: string) => `fish -c "complete --do-complete '${line}'"`,
  };
  for (const [shell, complete] of Object.entries(shells)) {
    assert.match(await system.run(complete('ringpost accou')), /account/, shell);
    assert.match(await system.run(complete('ringpost account pas')), /passwd/, shell);
    assert.match(await system.run(complete('ringpost account add ann@example.org --passw')), /--password-stdin/, shell);
    assert.doesNotMatch(await system.run(complete('ringpost status --passw')), /--password-stdin/, shell);
  }
  const copyright = await system.run('cat /usr/share/doc/ringpost/copyright');
  for (const part of [/^lmdb \d/m, /OpenLDAP Public License/, /Copyright Node\.js contributors/])
    assert.match(copyright, part);
  await system.run('test ! -e /usr/lib/ringpost/node_modules/typescript; test -e /etc/fail2ban/filter.d/ringpost.conf');
  assert.match(await system.run('cat /usr/share/ringpost/sbom.cdx.json'), /"purl": "pkg:npm\/lmdb@\d/);
  await system.run('cd /usr/share/ringpost/monitoring; ls ringpost.rules.yml prometheus.yml grafana-dashboard.json');
}

async function upgrades(system: Container): Promise<void> {
  await system.run(`dpkg-deb --raw-extract /shared/ringpost_*.deb /opt/next
    sed -i 's/^Version: .*/&+next/' /opt/next/DEBIAN/control
    sed -i 's/"version": "[^"]*/&-next/' /opt/next/usr/lib/ringpost/package.json
    dpkg-deb -Znone --build /opt/next /opt/next.deb
    echo 'log.level = "debug"' >>/etc/ringpost/ringpost.toml`);
  // A running service must start again even if it is not enabled.
  await system.run(`systemctl disable ringpost; ${dpkg} --install /opt/next.deb; systemctl enable ringpost`);
  await untilServing(system);
  await system.until('journalctl --unit ringpost | grep -e "-next is running"');
  assert.match(await system.run('journalctl --unit ringpost'), /Deactivated successfully/);
  await untilStored(system, 'before-upgrade');
  assert.match(await system.run('ringpost config check'), /log\.level from \/etc\/ringpost\/ringpost\.toml/);
  await assertServiceOwnsData(system);
}

async function keepsMailWhenRemoved(system: Container): Promise<void> {
  // Other packages of this machine may depend on a mail transport agent.
  await system.run(`${dpkg} --force-depends --remove ringpost-sendmail ringpost`);
  await system.run('test ! -e /usr/lib/ringpost; test -e /etc/ringpost/ringpost.toml');
  assert.equal(await system.run('ss -Hltn'), '');
  await system.run(`${dpkg} --purge ringpost; test ! -e /etc/ringpost/ringpost.toml; test -s ${storeKey}`);
  await system.run(`${dpkg} --install /shared/ringpost_*.deb`);
  assert.equal((await system.attempt('systemctl is-enabled ringpost')).output, 'disabled');
  await system.run('systemctl start ringpost');
  await untilStored(system, 'before-upgrade');
}

async function takesCredential(system: Container): Promise<void> {
  await system.run(`mv ${storeKey} /etc/ringpost/root.key; chown root /etc/ringpost/root.key; systemctl stop ringpost`);
  await assertRefused(system, 'ringpost start', /\[storeKeyUnreadable\]/);
  // systemd mounts credentials from a child namespace. It makes /run shared for that on a real machine, but not in a container.
  await system.run('mount --make-shared /run');
  await system.run(`printf 'store.keyFile = ""\\nstore.keyCredential = "store"\\n' >>/etc/ringpost/ringpost.toml
    mkdir /etc/systemd/system/ringpost.service.d
    printf '[Service]\\nLoadCredential=store:/etc/ringpost/root.key\\n' >/etc/systemd/system/ringpost.service.d/key.conf
    systemctl daemon-reload; systemctl start ringpost`);
  await untilStored(system, 'before-upgrade');
}

async function testDebianPackage(t: TestContext, shared: string): Promise<void> {
  const system = await Container.boot(t, shared);
  await t.test('it installs, and creates no cluster', () => installs(system));
  await t.test('it runs as its own user, and accepts mail on port 25', () => servesPort25(system));
  await t.test('addons, certificate files and scheduled backups work in the hardened unit', () =>
    worksInSandbox(system),
  );
  await t.test('any user can send through /usr/sbin/sendmail', () => providesSendmail(system));
  await t.test('it has a man page, completions and licences', onlyInLongRun, () => documentsCommands(system));
  await t.test('an upgrade restarts the service, and keeps mail and configuration', () => upgrades(system));
  await t.test('removal and purge keep the mail and its key', () => keepsMailWhenRemoved(system));
  await t.test('the key can be a systemd credential that only root can read', onlyInLongRun, () =>
    takesCredential(system),
  );
}

async function testTarball(t: TestContext, shared: string): Promise<void> {
  const system = await Container.boot(t, shared);
  assert.notEqual((await system.attempt('command -v node')).status, 0);
  await system.run('mkdir /opt/unpacked; tar -xzf /shared/ringpost-*.tar.gz -C /opt/unpacked --strip-components 1');
  assert.match(await system.run(`${asNobody} /opt/unpacked/ringpost --version`), /^\d+\.\d+\.\d+/);
  // The build leaves out files of the libraries, and some of them load only when a feature is used.
  // The editor loads only in a browser, and `assertServesWebPages` fetches it.
  const names = Object.keys(manifest.dependencies).filter((name) => name !== 'squire-rte');
  const imports = names.map((name) => `import "${name}";`);
  await system.run(`cd /opt/unpacked/usr/lib/ringpost; libexec/node --input-type=module -e '${imports.join(' ')}'`);
  await system.run('ln -sf /usr/bin/false /usr/sbin/sendmail');
  await assertRefused(system, '/opt/unpacked/install.sh --sendmail', /belongs to another mail server/);
  await system.run(`/opt/unpacked/install.sh; ${setup} --no-acme`);

  // Root starts it in the foreground, as on a system without the unit.
  await system.run('systemd-run --unit foreground ringpost start');
  await untilServing(system);
  assert.equal(await system.run('ps -o user= -p $(systemctl show foreground --value --property MainPID)'), 'ringpost');
  await send(system, 'from-tarball');
  await assertServesWebPages(system);
  await system.run('systemctl stop foreground; systemctl enable --now ringpost');
  await assertServiceOwnsData(system);

  const pid = await system.run(mainPid);
  await system.run('rm -f /usr/{sbin,lib}/sendmail /usr/bin/{mailq,newaliases}; /opt/unpacked/install.sh --sendmail');
  await untilStored(system, 'from-tarball');
  assert.notEqual(await system.run(mainPid), pid);
  await system.run('mailq; /opt/unpacked/install.sh --uninstall');
  assert.equal(await system.run('ss -Hltn; find /usr -xdev -iname "*ringpost*" -o -lname "*ringpost*"'), '');
  await system.run(`test -s /var/lib/ringpost/store.lmdb; test -s ${storeKey}`);
}

async function lint(shared: string): Promise<void> {
  await run('sh', ['-c', 'lintian --allow-root --fail-on error "$0"/*.deb >&2', shared]);
  await run('sh', ['-c', 'shellcheck -x -P SCRIPTDIR files/install.sh files/ringpost.sh debian/*.sh >&2'], {
    cwd: join(root, 'packaging'),
  });
}

async function checkReleaseFiles(shared: string): Promise<void> {
  const shell = async (line: string): Promise<string> => (await run('sh', ['-c', line], { cwd: shared })).stdout;
  const verified = await shell('LC_ALL=C sha256sum --check --strict SHA256SUMS');
  const kinds = verified.match(/(?:deb|tar\.gz|tgz|cdx\.json)(?=: OK$)/gm);
  assert.deepEqual(kinds, ['deb', 'deb', 'tar.gz', 'tgz', 'tgz', 'tgz', 'cdx.json']);

  const { version } = manifest;
  assert.equal(JSON.parse(await shell(`tar -xOf ringpost-${version}.tgz package/package.json`)).version, version);
  assert.match(await shell(`tar -tf ringpost-chart-${version}.tgz`), /^ringpost\/templates\/statefulset\.yaml$/m);
  assert.match(await shell('cat *.cdx.json'), /pkg:npm\/lmdb@/);

  assert.throws(() => checkVersions(version.slice(0, -2)), /Chart\.yaml has no line "version: /);
}

const tools = requiresTool('fish', 'ip', 'lintian', 'man', 'ps', 'shellcheck', 'ss', 'swaks', 'systemd-analyze', 'zsh');

void test('packages', { ...tools, ...requiresMount(), concurrency: true }, async (t) => {
  const shared = tempDir(t);
  const built = process.env['PACKAGES'];
  if (built === undefined) await run(process.execPath, [join(root, 'packaging/main.ts'), '--release', '--out', shared]);
  else cpSync(built, shared, { recursive: true });
  chmodSync(shared, 0o755);
  await writeCertificate(join(shared, 'mx1'), 'mx1.example.org');
  copyFileSync(join(import.meta.dirname, 'container/complete.zsh'), join(shared, 'complete.zsh'));
  copyFileSync(join(root, 'test/process/bin/web-files.ts'), join(shared, 'web-files.mts'));
  await Promise.all([
    t.test('the release has all its files, and their checksums', () => checkReleaseFiles(shared)),
    t.test('lintian and shellcheck find no errors', onlyInLongRun, () => lint(shared)),
    t.test('the Debian package', (inner) => testDebianPackage(inner, shared)),
    t.test('the tarball installs, upgrades and uninstalls without a system Node', onlyInLongRun, (inner) =>
      testTarball(inner, shared),
    ),
  ]);
});
