import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { mailWords } from './mail-words.ts';
import { plant } from './plant.ts';

void test('rule: a mail term is found in a name, a string, a template or a pattern, but not in a comment', () => {
  const source = [
    'class SMTPServer { #holdsMail = true; }',
    "log('all mailboxes', `no MX`, /^imaps/);",
    'claimTarget(inbox); // mail',
  ].join('\n');
  deepEqual(plant(mailWords, { 'library/a.ts': source, 'actors/a.ts': source }), [
    'library/a.ts:1 says SMTPServer',
    'library/a.ts:1 says holdsMail',
    'library/a.ts:2 says mailboxes',
    'library/a.ts:2 says MX',
    'library/a.ts:2 says imaps',
  ]);
});

void test('rule: an exception covers only its own names and files', () => {
  deepEqual(plant(mailWords, { 'cluster/a.ts': "log('node.keepsMail stores mail', imapSessions);" }), [
    'cluster/a.ts:1 says mail',
    'cluster/a.ts:1 says imapSessions',
  ]);
});
