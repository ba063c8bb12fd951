/** ID (RFC 2971). The client's identification is parsed and discarded, for privacy. */
import { command } from '../dialogue.ts';
import { formatString } from '../syntax/response.ts';

export const id = command({
  needs: 'nothing',
  parse(reader) {
    if (reader.isNext('(')) reader.listOf(() => reader.astring(), true);
    else if (!reader.isAtEnd) reader.nstring();
  },
  run(dialogue) {
    const fields = { name: 'Ringpost', version: dialogue.edge.version };
    const text = Object.entries(fields).flatMap((field) => field.map((each) => formatString(each, false)));
    dialogue.untagged(`ID (${text.join(' ')})`);
  },
});
