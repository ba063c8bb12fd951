/** One bug for each kind of finding of the office drill. `test/peers/s3/office-mutants.network.test.ts` runs the drill on them. */
import type { Finding } from '../../../drill/office/stage.ts';
import type { Edit } from './mutants.ts';

export interface OfficeMutant {
  readonly name: string;
  /** The only kind that the drill may report. */
  readonly seenAs: Finding['kind'];
  readonly edits: readonly Edit[];
}

export const officeMutants: readonly OfficeMutant[] = [
  {
    name: 'office: most mail from the spool dropped',
    seenAs: 'lost',
    edits: [
      {
        file: 'actors/user-data/mailbox/deliver.ts',
        find: 'if (!isLeftOut) return void receive(',
        put: 'if (message.body.sizeBytes % 4 !== 0) return;\n  if (!isLeftOut) return void receive(',
      },
    ],
  },
  {
    name: 'office: a resend stored again',
    seenAs: 'doubled',
    edits: [
      {
        file: 'actors/user-data/mailbox/fingerprints.ts',
        find: 'if (fingerprint === null) return null;',
        put: "if (fingerprint !== '') return null;",
      },
    ],
  },
  {
    name: 'office: base64 searched without decoding',
    seenAs: 'unfindable',
    edits: [
      {
        file: 'actors/user-data/search/message-text.ts',
        find: 'partText(content, hasText(part) ? part : declared);',
        put: "Buffer.from(content).toString('latin1');",
      },
    ],
  },
  {
    name: 'office: Bcc kept in submitted mail',
    seenAs: 'leaked',
    edits: [{ file: 'actors/mail/complete-header.ts', find: "['bcc', 'resent-bcc']", put: "['resent-bcc']" }],
  },
];
