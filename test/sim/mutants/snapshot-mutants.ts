/** Bugs that lose, leak or needlessly fetch data while a replica installs a snapshot. */
import type { Edit, TestedMutant } from './mutants.ts';

const queue = 'cluster/replication/snapshot/part-queue.ts';
const receiver = 'cluster/replication/snapshot/snapshot-receiver.ts';

const mutant = (name: string, seenAs: RegExp, edit: Edit): TestedMutant => ({
  name: `snapshot: ${name}`,
  testFile: 'test/cluster/replication/kept-bodies.test.ts',
  seenAs,
  edits: [edit],
});

export const snapshotMutants: readonly TestedMutant[] = [
  mutant('a part is taken after a lost one', /a body is lost/, {
    file: receiver,
    find: ' || nextCursor(group, job) !== after',
    put: '',
  }),
  mutant('a body that was swept while its part waited is not noticed', /every referenced body is present/, {
    file: queue,
    find: 'this.#isLacking(reference)',
    put: '!writes && this.#isLacking(reference)',
  }),
  mutant('a corrupt body is kept', /fails its checksum/, {
    file: queue,
    find: '!this.#snapshot.checksBodies',
    put: 'true',
  }),
  mutant('a replaced body leaks', /rows have leaked/, {
    file: 'runtime/store/bodies.ts',
    find: 'return bodyDeletes(this.#store, hash);',
    put: 'return [];',
  }),
  mutant('old bodies are kept on a full disk', /space is not freed/, {
    file: receiver,
    find: ' && pace.lacksRoomMs(false) === 0',
    put: '',
  }),
  mutant('old bodies are swept after a restart', /kept bodies were fetched/, {
    file: receiver,
    find: 'hasOldBodies = isRestart || ',
    put: 'hasOldBodies = ',
  }),
];
