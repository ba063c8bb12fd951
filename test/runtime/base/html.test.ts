import assert from 'node:assert/strict';
import { test } from 'node:test';
import { escapeHtml } from '../../../runtime/base/html.ts';

void test('escaped text can neither open a tag nor leave an attribute', () => {
  assert.equal(escapeHtml('<a b="c">\'`&amp;é'), '&lt;a b&#x3D;&quot;c&quot;&gt;&#x27;&#x60;&amp;amp;é');
});

void test('between tags, quotes stay as they are', () => {
  assert.equal(escapeHtml('<a b="c">\'&', 'betweenTags'), '&lt;a b="c"&gt;\'&amp;');
});
