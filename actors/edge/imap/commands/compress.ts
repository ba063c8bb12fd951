/** COMPRESS DEFLATE (RFC 4978). */
import { command, Refusal } from '../dialogue.ts';
import { BadSyntax } from '../../../mail/bad-syntax.ts';

export const compress = command({
  needs: 'login',
  parse: (reader) => reader.atom(),
  run(dialogue, mechanism) {
    if (mechanism.toUpperCase() !== 'DEFLATE') throw new BadSyntax('COMPRESS supports only DEFLATE');
    if (dialogue.isCompressed) throw new Refusal('COMPRESSIONACTIVE', 'Compression is already active');
    dialogue.startDeflate();
    return 'DEFLATE active';
  },
});
