/** Reads messages that repeat one short text up to the limit of searched bytes. */
import { foldedField } from '../../../../actors/user-data/search/fold.ts';
import { readText } from '../../../../actors/user-data/search/message-text.ts';
import { snippetOf } from '../../../../actors/user-data/search/snippet.ts';
import { multipart, sampleMessage } from './sample-message.ts';

for (const [type, unit] of [
  ['plain', '1\n'],
  ['plain', 'a\0'],
  ['plain', '\x80'],
  ['plain; charset=utf-7', '+-'],
  ['plain; charset=windows-874', '\xa1\n'],
  ['html', 'a<p>'],
  ['html', 'a&lt'],
] as const) {
  const part = `Content-Type: text/${type}\r\n\r\n${unit.repeat(2 ** 22 / unit.length)}`;
  const { core, message } = sampleMessage(multipart([part, part]));
  const { content } = await readText(core, message);
  foldedField(content);
  snippetOf([content], []);
}
