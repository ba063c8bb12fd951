/** STARTTLS (RFC 3207) and the certificate behind it. */
// Alone: it awaits at its top.
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { checkCertificate } from '../../../../actors/edge/listener/certificate.ts';
import { expectReply, formatAnswer, isReply } from '../../../../drill/harness/smtp-answers.ts';
import type { SmtpClient } from '../../../../drill/harness/smtp-client.ts';
import { selfSigned } from '../../../support/smtp-certificate.ts';
import { SmtpWorld, type WorldOptions } from '../../../support/smtp-edge-world.ts';
import { until } from '../../../support/smtp-until.ts';

const first = await selfSigned('first.example');
const second = await selfSigned('second.example');

async function withWorld(tell: (world: SmtpWorld) => Promise<void>, options: WorldOptions = {}): Promise<void> {
  const world = await SmtpWorld.start({ tls: first, ...options });
  try {
    await tell(world);
  } finally {
    await world.stop();
  }
}

void test('tls: STARTTLS is offered once, and what was said in clear is forgotten', () =>
  withWorld(async (world) => {
    const client = world.connect();
    assert.match(formatAnswer(await client.hello()), /250-STARTTLS/);
    expectReply(await client.ask('MAIL FROM:<a@remote.example>'), 250);
    expectReply(await client.startTls(), 220);
    assert.equal(formatAnswer(await client.ask('RCPT TO:<ann@example.org>')), '503 5.5.1 Send MAIL first');
    assert.doesNotMatch(formatAnswer(await client.ask('EHLO client.example')), /STARTTLS/);
    assert.equal(formatAnswer(await client.ask('STARTTLS')), '503 5.5.1 TLS is already active');
    await world.inData(client);
    client.write('.\r\n');
    assert.ok(isReply(await client.read(), 250));
    const prefix = Buffer.from(world.core.mails[0]?.recipient.prefix ?? []).toString();
    assert.match(prefix, /using TLSv1\.3 with cipher TLS_\w+/);
    assert.match(prefix, /with ESMTPS id/);
  }));

void test('tls: what was smuggled in front of the handshake is not heard behind it', () =>
  withWorld(async (world) => {
    const client = world.connect();
    expectReply(await client.hello(), 250);
    // One packet: the rest is in clear and has arrived when TLS begins.
    const plain = client.write.bind(client);
    client.write = (bytes) => plain(`${String(bytes)}EHLO injected.example\r\nMAIL FROM:<injected@remote.example>\r\n`);
    expectReply(await client.startTls(), 220);
    client.write = plain;
    assert.equal(formatAnswer(await client.ask('RCPT TO:<ann@example.org>')), '503 5.5.1 Send MAIL first');
  }));

void test('tls: Received names the negotiated version, not the oldest one of the cipher', () =>
  withWorld(async (world) => {
    const client = await world.client();
    const ciphers = 'ECDHE-ECDSA-AES128-SHA:ECDHE-RSA-AES128-SHA';
    expectReply(await client.startTls({ maxVersion: 'TLSv1.2', ciphers }), 220);
    await world.inData(client);
    expectReply(await client.ask('.'), 250);
    assert.match(
      Buffer.from(world.core.mails[0]?.recipient.prefix ?? []).toString(),
      /using TLSv1\.2 with cipher \w+CBC_SHA\)/,
    );
  }));

void test('tls: a new certificate holds for new handshakes, and running sessions stay', () =>
  withWorld(async (world) => {
    const early = await world.client();
    expectReply(await early.startTls(), 220);
    assert.equal(early.tls.getPeerCertificate().subject.CN, 'first.example');
    world.edge.reloadCertificate(second);
    assert.ok(isReply(await early.ask('NOOP'), 250));
    const late = await world.client();
    expectReply(await late.startTls(), 220);
    assert.equal(late.tls.getPeerCertificate().subject.CN, 'second.example');
  }));

void test('tls: a certificate that is not right is refused, and the old one stays', () =>
  withWorld(async (world) => {
    const wrong = [
      { certificate: first.certificate, key: second.key },
      { certificate: 'nonsense', key: first.key },
      { certificate: first.certificate, key: 'nonsense' },
    ];
    for (const pem of wrong) {
      assert.throws(() => checkCertificate(pem), { code: 'badCertificate' });
      assert.throws(() => world.edge.reloadCertificate(pem), { code: 'badCertificate' });
    }
    const client = await world.client();
    expectReply(await client.startTls(), 220);
    assert.equal(client.tls.getPeerCertificate().subject.CN, 'first.example');
  }));

void test('tls: implicit TLS does not start without a certificate of our own', () =>
  assert.rejects(SmtpWorld.start({ listener: { tls: 'implicit' } }), { code: 'noCertificate' }));

void test('tls: with implicit TLS the greeting comes through it', async () => {
  const world = await SmtpWorld.start({ tls: first, listener: { tls: 'implicit' } });
  const socket = connectTls({ port: world.port, host: '127.0.0.1', rejectUnauthorized: false });
  const greeting = await new Promise<string>((resolve, reject) => {
    socket.once('data', (chunk) => resolve(chunk.toString())).once('error', reject);
  });
  assert.equal(greeting, '220 mx.example ESMTP Ringpost\r\n');
  socket.destroy();
  await world.stop();
});

void test('tls: a handshake that is none ends that session alone', () =>
  withWorld(async (world) => {
    const socket = connect({ port: world.port, host: '127.0.0.1' });
    socket.on('error', () => {});
    socket.write('EHLO c\r\nSTARTTLS\r\n');
    await new Promise<void>((resolve) => {
      socket.on('data', (chunk) => {
        if (chunk.toString().includes('Ready to start TLS')) socket.write('this is no ClientHello\r\n');
      });
      socket.once('close', () => resolve());
    });
    assert.ok(isReply(await (await world.client()).ask('NOOP'), 250));
  }));

/** Room for one client, so that a place that is not given back is missed at once. */
const oneAtATime: WorldOptions = { limits: { connectionsMax: 1, connectionsPerClientMax: 1 } };

async function assertRoomAgain(world: SmtpWorld, hello = ''): Promise<void> {
  await until(() => world.edge.stats().sessions === 0, 'the session is over');
  const next = world.connect();
  next.write(hello);
  expectReply(await next.hello(), 250);
  next.hangUp();
  await until(() => world.edge.stats().sessions === 0, 'the session is over');
}

void test('tls: a session that went to TLS gives back its place, whoever ends it', () =>
  withWorld(async (world) => {
    const polite = await world.client();
    expectReply(await polite.startTls(), 220);
    await polite.quit();
    await assertRoomAgain(world);
    const rude = await world.client();
    expectReply(await rude.startTls(), 220);
    rude.hangUp();
    await assertRoomAgain(world);
  }, oneAtATime));

void test('tls: so does one that came through a proxy', () =>
  withWorld(
    async (world) => {
      const proxyLine = 'PROXY TCP4 192.0.2.7 192.0.2.1 4000 25\r\n';
      const client = world.connect();
      client.write(proxyLine);
      expectReply(await client.hello(), 250);
      expectReply(await client.startTls(), 220);
      client.hangUp();
      await assertRoomAgain(world, proxyLine);
    },
    { ...oneAtATime, listener: { proxiesTrusted: ['127.0.0.1'] } },
  ));

void test('tls: so does one whose handshake fails, is broken off or never comes', () =>
  withWorld(async (world) => {
    const begin = async (): Promise<SmtpClient> => {
      const client = await world.client();
      expectReply(await client.ask('STARTTLS'), 220);
      return client;
    };
    const senseless = await begin();
    senseless.write('this is no ClientHello\r\n');
    await senseless.over();
    await assertRoomAgain(world);
    (await begin()).hangUp();
    await assertRoomAgain(world);
    const silent = await begin();
    world.clock.advance(310_000);
    await silent.over();
    await assertRoomAgain(world);
  }, oneAtATime));

void test('tls: with implicit TLS a place comes back too, after a session and after a handshake that fails', () =>
  withWorld(
    async (world) => {
      const greeted = async (): Promise<string> => {
        const socket = connectTls({ port: world.port, host: '127.0.0.1', rejectUnauthorized: false });
        const said = await new Promise<string>((resolve) => {
          socket.once('data', (chunk) => resolve(chunk.toString())).once('error', (error) => resolve(error.message));
        });
        socket.destroy();
        return said;
      };
      const isFree = async (): Promise<void> => {
        await until(() => world.edge.stats().sessions === 0, 'the session is over');
        // The socket below is closed a moment later than the session.
        for (let tries = 0; !(await greeted()).startsWith('220'); tries++) assert.ok(tries < 100);
      };
      await isFree();
      await isFree();
      const senseless = connect({ port: world.port, host: '127.0.0.1' });
      senseless.on('error', () => {}).resume();
      senseless.write('this is no ClientHello\r\n');
      await new Promise((resolve) => void senseless.once('close', resolve));
      await isFree();
    },
    { ...oneAtATime, listener: { tls: 'implicit' } },
  ));
