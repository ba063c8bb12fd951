import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseBearer } from '../../../../actors/edge/listener/sasl-bearer.ts';

const parse = (mechanism: string, text: string) => parseBearer(mechanism, text.replaceAll('^', '\x01'));

void test('the login and the token are read from both mechanisms', () => {
  const ann = { login: 'ann@example.org', token: 'vF9d==' };
  assert.deepEqual(parse('OAUTHBEARER', 'n,a=ann@example.org,^host=mx.example.org^port=143^auth=Bearer vF9d==^^'), ann);
  assert.deepEqual(parse('XOAUTH2', 'user=ann@example.org^auth=bearer vF9d==^^'), ann);
  assert.deepEqual(parse('OAUTHBEARER', 'y,,^auth=Bearer t^^'), { login: null, token: 't' });
  assert.equal(parse('OAUTHBEARER', 'n,a=a=2Cb=3Dc,^auth=Bearer t^^')?.login, 'a,b=c');
});

void test('a malformed response has no token', () => {
  const malformed = ['', '^', 'n,,^auth=^^', 'n,,^auth=Bearer t^', 'n,,^auth=Basic t^^', 'user=^auth=Bearer t^^'];
  for (const text of [...malformed, 'p=tls-unique,,^auth=Bearer t^^', 'n,,^auth=Bearer t^auth=Bearer u^^']) {
    for (const mechanism of ['OAUTHBEARER', 'XOAUTH2']) assert.equal(parse(mechanism, text), null, text);
  }
});
