/** Which doors a configuration opens. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { edgeSpecs } from '../../../actors/edge/edge-specs.ts';
import { httpWarnings } from '../../../actors/base/config/http.ts';
import type { SmtpWorkerConfig } from '../../../actors/edge/smtp/worker.ts';
import { clientServicesOf } from '../../../actors/base/config/client-services.ts';
import { configSchema } from '../../../app/config.ts';

function doors(...sets: string[]): string[] {
  const { config } = configSchema.load({ sets: ['smtp.threads=1', ...sets] });
  const certificate = { key: '', certificate: '' };
  const specs = edgeSpecs({ config, certificate: () => certificate, dataPath: '', version: '' });
  const smtp = specs.filter(({ name }) => name.startsWith('smtp-'));
  return smtp
    .flatMap((spec) => (spec.config() as SmtpWorkerConfig).listeners)
    .map(({ host, port, tls, role = 'mx', allowsClearAuth = false }) =>
      [host, port, tls, role, allowsClearAuth ? 'clear' : ''].join(' ').trim(),
    );
}

void test('listeners: unless told, port 25 is all', () => {
  assert.deepEqual(doors(), [':: 25 starttls mx']);
  assert.deepEqual(doors('smtp.listen=off'), []);
});

void test('listeners: accounts come in by 587 with STARTTLS and by 465 with TLS from the first byte', () => {
  assert.deepEqual(doors('smtp.listen=off', 'submission.listen=:587', 'submissions.listen=:465'), [
    ':: 587 starttls submission',
    ':: 465 implicit submission',
  ]);
});

void test('listeners: passwords in clear are for submission.listen alone', () => {
  const sets = ['smtp.listen=127.0.0.1:25', 'submission.listen=127.0.0.1:587', 'submissions.listen=127.0.0.1:465'];
  assert.deepEqual(doors(...sets, 'submission.allowClearAuth=true'), [
    '127.0.0.1 25 starttls mx',
    '127.0.0.1 587 starttls submission clear',
    '127.0.0.1 465 implicit submission',
  ]);
});

void test('listeners: submission has no other TLS than its port stands for', () => {
  const listen = (key: string, tls: string): (() => void) => {
    const value = JSON.stringify([{ address: ':1587', tls }]);
    return () => void configSchema.load({ sets: [`${key}.listen=${value}`] });
  };
  assert.throws(listen('submission', 'none'), /tls "none" is not one of starttls/);
  assert.throws(listen('submissions', 'starttls'), /tls "starttls" is not one of implicit/);
  assert.throws(() => configSchema.load({ sets: ['submission.allowClearAuth=maybe'] }), /it must be true or false/);
});

function services(...sets: string[]): string[] {
  const { config } = configSchema.load({ sets: ['hostname=Mail.example.org', ...sets] });
  return clientServicesOf(config).map(({ protocol, host, port, tls }) => `${protocol} ${host}:${port} ${tls}`);
}

void test('listeners: mail clients are told of what is there, and of TLS from the first byte before STARTTLS', () => {
  assert.deepEqual(services(), []);
  assert.deepEqual(
    services('submission.listen=:587', 'submissions.listen=:465', 'pop3s.listen=192.0.2.1:1995', 'imap.listen=:143'),
    [
      'imap mail.example.org:143 starttls',
      'pop3 mail.example.org:1995 implicit',
      'submission mail.example.org:465 implicit',
      'submission mail.example.org:587 starttls',
    ],
  );
});

void test('listeners: mail clients are told of what only this machine reaches where there is nothing else', () => {
  assert.deepEqual(services('submission.listen=127.0.0.1:587'), ['submission localhost:587 starttls']);
  assert.deepEqual(services('submission.listen=127.0.0.1:587', 'pop3.listen=:110'), [
    'pop3 mail.example.org:110 starttls',
  ]);
});

void test('listeners: IMAP, POP3 and ManageSieve have a thread only where they are wanted', () => {
  const threads = (...sets: string[]): string[] => {
    const { config } = configSchema.load({ sets });
    const certificate = { key: '', certificate: '' };
    const specs = edgeSpecs({ config, certificate: () => certificate, dataPath: '', version: '' });
    return specs.map(({ name }) => name).filter((name) => ['imap', 'pop3', 'managesieve'].includes(name));
  };
  assert.deepEqual(threads(), []);
  assert.deepEqual(threads('pop3s.listen=:995'), ['pop3']);
  assert.deepEqual(threads('managesieve.listen=:4190'), ['managesieve']);
  assert.deepEqual(threads('imap.listen=:143', 'imaps.listen=:993'), ['imap']);
});

void test('the status warns about http.listen beyond loopback, and not about https.listen', () => {
  const codes = (set: string): string[] =>
    httpWarnings(configSchema.load({ sets: [set] }).config).map(({ code }) => code);
  assert.deepEqual(codes('http.listen=127.0.0.1:8080,:8443'), ['httpExposed']);
  assert.deepEqual(codes('http.listen=[::1]:8080'), []);
  assert.deepEqual(codes('https.listen=:443'), []);
});
