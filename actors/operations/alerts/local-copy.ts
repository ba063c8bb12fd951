/**
 * The file `alerts.json` in the data directory: this node's copy of the ledger and of the settings that a notification needs.
 * With it, a node that starts without a quorum can still notify. It contains secrets, so only the owner may read it,
 * and it is encrypted if the node has a key.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { Logger } from '../../../runtime/observe/logger.ts';
import { filesSealerOf } from '../../../runtime/store/sealing/files-key.ts';
import { openText, sealText } from '../../../runtime/store/sealing/sealed-text.ts';
import { parseJson } from './bulletin.ts';
import { ledgerSchema } from './ledger.ts';

const savedSchema = z.object({
  /** Null until they have been read once. */
  settings: z.record(z.string(), z.string()).nullable(),
  domains: z.array(z.string()),
  ledger: ledgerSchema,
});

const fileName = 'alerts.json';

export type Saved = z.infer<typeof savedSchema>;

/** Neither method rejects: alerts matter most when the disk is in trouble. */
export interface LocalCopy {
  read(): Promise<Saved | null>;
  write(text: string): Promise<void>;
}

export function localCopyIn(dataDirectory: string, log: Pick<Logger, 'warn'>): LocalCopy {
  const path = join(dataDirectory, fileName);
  let written: string | null = null;
  let wasSealed = false;
  let isFailing = false;
  let writing = Promise.resolve();
  const replace = async (text: string): Promise<void> => {
    // The key may have been created during the last write, after the core had converted the file.
    const isSealed = filesSealerOf(dataDirectory) !== undefined;
    if (text === written && isSealed === wasSealed) return;
    try {
      await writeFile(`${path}.new`, sealText(dataDirectory, fileName, text), { mode: 0o600, flush: true });
      await rename(`${path}.new`, path);
      [written, wasSealed, isFailing] = [text, isSealed, false];
    } catch (err) {
      if (!isFailing) log.warn({ err }, `could not write ${path}; retrying at each check of the alerts`);
      isFailing = true;
    }
  };
  return {
    async read() {
      try {
        const saved = parseJson(savedSchema, openText(dataDirectory, fileName, await readFile(path, 'utf8')));
        if (saved === null) log.warn({}, `${path} is corrupt; it is rebuilt from the cluster`);
        return saved;
      } catch (err) {
        if ((err as NodeJS.ErrnoException).code !== 'ENOENT') log.warn({ err }, `could not read ${path}`);
        return null;
      }
    },
    write: (text) => (writing = writing.then(() => replace(text))),
  };
}
