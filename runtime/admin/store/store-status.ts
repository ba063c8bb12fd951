/** `ringpost store status` and its endpoint. */
import { z } from 'zod';
import { OperationError } from '../../base/errors.ts';
import { formatSize } from '../../base/sizes.ts';
import { sleep } from '../../base/waiting.ts';
import { adminRow } from '../admin-row.ts';
import type { Cli, CliRow } from '../../cli/cli-row.ts';
import type { Input } from '../../cli/input.ts';
import { startProgress } from '../../cli/progress.ts';
import { formatCount, safeText } from '../../cli/units.ts';
import { storeApi } from '../../node/store-api.ts';
import type { ConversionStatus } from '../../store/conversion/store-converter.ts';
import { type StoreStatus, storeProblems, storeWarnings } from '../../store/conversion/store-status.ts';

const pollMs = 250;

export const storeStatus = adminRow({
  name: 'store-status',
  permission: 'store.read',
  summary: 'Report the size, format, encryption and conversion of the store of this node',
  args: z.strictObject({}),
  run: ({ core }) => storeApi.status.call(core),
});

export const storeStatusRow: CliRow = {
  name: 'store status',
  permission: storeStatus.permission,
  summary: 'Show the size and encryption of the store, and the progress of its conversion',
  details:
    'A node converts its store in the background after an upgrade, when it gets a key, and after "store rotate-key ' +
    '--reencrypt". In a cluster, run this on each node.',
  options: [
    { flags: '--wait', summary: 'wait until the conversion is complete' },
    { flags: '--progress', summary: 'with --wait, show progress even if standard error is not a terminal' },
  ],
  examples: ['ringpost store status', 'ringpost store status --wait --json'],
  needs: 'node',
  async run(cli, input) {
    const status = input.flag('wait') ? await untilConverted(cli, input) : await cli.node.call(storeStatus, {});
    await cli.print(status, formatStoreStatus);
  },
};

/** @throws {OperationError} the failure of the conversion */
async function untilConverted(cli: Cli, input: Input): Promise<StoreStatus> {
  const progress = startProgress(cli.io, cli.clock, 'rows converted', input.flag('progress'));
  let lastPhase: string | undefined;
  try {
    for (;;) {
      const status = await cli.node.call(storeStatus, {});
      if (status.conversion === null) return status;
      const { phase, doneRows, share, error } = status.conversion;
      if (error !== null) throw new OperationError(error);
      if (phase === 'rewritingRows' || phase === 'rewritingFiles') progress.report(doneRows, share);
      else if (phase !== lastPhase) cli.note([`Conversion: ${phaseTexts[phase]}.`, ...findingLines(status)].join('\n'));
      lastPhase = phase;
      await sleep(cli.clock, pollMs);
    }
  } finally {
    progress.end();
  }
}

const phaseTexts = {
  waitingForUpgrade: 'waiting until all nodes are upgraded',
  rewritingRows: 'rewriting rows',
  rewritingFiles: 'rewriting the files to remove old data',
  waitingForSpace: 'waiting for disk space',
  failed: 'failed, and will be retried',
} as const satisfies Record<ConversionStatus['phase'], string>;

const encryptionTexts = {
  off: 'off',
  waiting: 'configured, but not begun',
  converting: 'incomplete until the conversion ends',
  on: 'on',
} as const satisfies Record<StoreStatus['encryption'], string>;

function conversionText(conversion: ConversionStatus | null): string {
  if (conversion === null) return 'nothing to convert';
  const { phase, share, doneRows, doneBytes, error } = conversion;
  const percent = `${Math.floor(100 * share)} %`;
  const details = {
    waitingForUpgrade: [],
    rewritingRows: [percent, `${formatCount(doneRows)} rows`, formatSize(doneBytes)],
    rewritingFiles: [percent],
    waitingForSpace: [],
    failed: [safeText(error?.text ?? '')],
  };
  return [phaseTexts[phase], ...details[phase]].join(' · ');
}

export function formatStoreStatus(status: StoreStatus): string {
  const { sizeBytes, liveBytes, freeBytes, key, dataKeyId } = status;
  const facts: [string, string | null][] = [
    ['size', `${formatSize(sizeBytes)} · ${formatSize(liveBytes)} in use · ${formatSize(freeBytes)} free on the disk`],
    ['data format', String(status.dataFormat)],
    ['encryption', encryptionTexts[status.encryption]],
    ['key', key && `${safeText(key.source)} · fingerprint ${key.fingerprint}`],
    ['data key', dataKeyId === null ? null : String(dataKeyId)],
    ['conversion', conversionText(status.conversion)],
  ];
  const lines = facts.flatMap(([name, value]) => (value === null ? [] : [`${name.padEnd(13)}${value}`]));
  return [...lines, ...findingLines(status)].join('\n');
}

function findingLines(status: StoreStatus): string[] {
  return [
    ...storeProblems(status).flatMap(({ what, cure }) => ['', `! ${what}`, `  fix: ${cure}`]),
    ...storeWarnings(status).flatMap(({ what, cure }) => ['', `warning: ${what}`, `  fix: ${cure}`]),
  ];
}
