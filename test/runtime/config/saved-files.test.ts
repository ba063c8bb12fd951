/** Configuration files as editors and shells save them, and values as people type them. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { configSchema } from '../../../app/config.ts';

const directory = mkdtempSync(join(tmpdir(), 'ringpost-saved-'));
after(() => rmSync(directory, { recursive: true }));

function load(content: string | Uint8Array) {
  const file = join(directory, 'ringpost.toml');
  writeFileSync(file, content);
  return configSchema.load({
    file,
    machine: { hostname: 'a.example', cores: 2 },
    alsoKnown: ['relay', 'queue.expire'],
  });
}

const clean = `# Büro
hostname = "mx.example.org"
log.level = "debug"
dns.servers = "192.0.2.53, 192.0.2.54"
[smtp]
listen = ":25, [::1]:2525"
idleTimeoutMs = "2m"
[imap]
listen = "off"
allowClearAuth = true
`;

const variants = {
  'UTF-8 with a byte order mark': `\ufeff${clean}`,
  CRLF: clean.replaceAll('\n', '\r\n'),
  CR: clean.replaceAll('\n', '\r'),
  'UTF-16LE': Buffer.from(`\ufeff${clean}`, 'utf16le'),
  'UTF-16BE': Buffer.from(`\ufeff${clean}`, 'utf16le').swap16(),
  'UTF-16 without a byte order mark': Buffer.from(clean, 'utf16le'),
  'Latin-1 in a comment': Buffer.from(clean, 'latin1'),
  'blank lines and indentation': clean.replaceAll('\n', ' \n\n\t'),
  'letter case': clean
    .replace('[smtp]', '[SMTP]')
    .replace('hostname', 'HostName')
    .replace('debug', 'DEBUG')
    .replace('off', 'Off'),
  'a trailing dot and blanks': clean.replace('"mx.example.org"', '" mx.example.org. "'),
  'lists in other forms': clean
    .replace('"192.0.2.53, 192.0.2.54"', '["192.0.2.53", "192.0.2.54"]')
    .replace(':25, [::1]:2525', ':25 [::1]:2525,'),
  'words for values': clean.replace('2m', '2 minutes').replace('true', '"yes"'),
};

for (const [name, content] of Object.entries(variants)) {
  void test(`a file with ${name} gives the same configuration`, () => {
    assert.deepEqual(load(content).config, load(clean).config);
  });
}

void test('a file that cannot be read safely is refused with the cause', () => {
  for (const [content, code, message] of [
    [Buffer.from('data = "/srv/büro"', 'latin1'), 'badConfigFile', /UTF-8/],
    ['\nhostname = “mx.example.org”', 'badConfigFile', /line 2[^]*straight quotes/],
    ['hostname\u00a0= "mx.example.org"', 'badConfigFile', /non-breaking space/],
    ['hostname = mx.example.org', 'badConfigFile', /double quotes/],
    ['[queue]\nexpire = "5d"', 'unknownConfigKey', /ringpost set queue\.expire/],
    ['smtp.idleTimeoutMs = 300', 'badConfigValue', /write 300s/],
    ['smtp.listen = ""', 'badConfigValue', /smtp\.listen/],
  ] as const) {
    assert.throws(() => load(content), { code, message });
  }
});

void test('a bare number keeps its unit, and gets a warning when it looks like seconds', () => {
  const { config, warnings } = load('smtp.idleTimeoutMs = 1800');
  assert.equal(config.smtp.idleTimeoutMs, 1_800);
  assert.match(warnings.join(), /1\.8 seconds.*write 1800s/);
  assert.deepEqual(load('smtp.idleTimeoutMs = 90000').warnings, []);
});
