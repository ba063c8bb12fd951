/** The lines that recorded events become. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MailEventLines } from '../../../../actors/operations/mail-log/events.ts';
import { mailEventFields, mailEventNames } from '../../../../actors/operations/mail-log/fields.ts';
import { refusalLogs } from '../../../../actors/inbound/refusal-log/protocol.ts';
import type { ActorEvent } from '../../../../runtime/actor/actor.ts';
import type { LogEntry } from '../../../../runtime/observe/logs/record.ts';

function linesOf(events: readonly Omit<ActorEvent, 'subject'>[], kind = 'any'): object[] {
  const entries: LogEntry[] = [];
  const turn = { kind, atMs: 0, events: events.map((event) => ({ subject: 'm1', ...event })) };
  new MailEventLines('n1').ofTurn(turn, entries);
  return entries.map(({ record: { time: _t, level: _l, node: _n, text: _x, mailId: _m, ...fields } }) => fields);
}

void test('mail events: an attempt gets one line per recipient, each with its own reply', () => {
  const detail = { domain: 'a.example', to: null, code: 550, text: 'first', item: 'i1' };
  const logLines = [
    { from: '', to: 'a@a.example', code: 550, text: 'first' },
    { from: '', to: 'b@a.example', code: 552, text: 'second' },
  ];
  assert.deepEqual(linesOf([{ kind: 'failed', detail, logLines }]), [
    { event: 'bounced', domain: 'a.example', from: '', to: 'a@a.example', code: 550, reply: 'first' },
    { event: 'bounced', domain: 'a.example', from: '', to: 'b@a.example', code: 552, reply: 'second' },
  ]);
});

void test('mail events: the verdict of the checks is part of the accepted line, and other fields are left out', () => {
  const checked = { kind: 'checked', detail: { verdict: 'junk', client: '192.0.2.1' } };
  assert.deepEqual(linesOf([checked, { kind: 'accepted', detail: { from: 'a@a.example', subject: 'private' } }]), [
    { event: 'accepted', from: 'a@a.example', verdict: 'junk', client: '192.0.2.1' },
  ]);
});

void test('mail events: a filter names the recipient and the target, but no text that a script wrote', () => {
  const address = 'ann@example.org';
  const redirected = { kind: 'redirected', detail: { address, to: 'b@a.example' } };
  assert.deepEqual(linesOf([redirected, { kind: 'rejected', detail: { address, reason: 'quoted' } }]), [
    { event: 'filtered', action: 'redirected', to: address, target: 'b@a.example' },
    { event: 'filtered', action: 'rejected', to: address },
  ]);
});

void test('mail events: the stored record of a refusal is not logged a second time', () => {
  assert.deepEqual(linesOf([{ kind: 'deferred', detail: {} }], refusalLogs.kind), []);
});

void test('mail events: every event and field is documented', () => {
  const page = readFileSync(new URL('../../../../docs/monitor/logs.md', import.meta.url), 'utf8');
  assert.deepEqual(
    [...mailEventNames, ...mailEventFields].filter((name) => !page.includes(`\`${name}\``)),
    [],
  );
});
