/** `npm run drill:sending`. It is not part of `ringpost drill`, because its verifier is a development dependency. */
import { runAsProgram, withOwnOptions } from '../runner.ts';
import { parseSendingOptions, sendingUsage } from './options.ts';
import { formatSendingJson, formatSendingTable, isSendingPassed } from './report.ts';
import { runSendingDrill } from './sending-drill.ts';

await runAsProgram(async (words) => {
  if (words.includes('--help')) {
    process.stdout.write(`${sendingUsage}\n`);
    return 0;
  }
  const drill = { run: runSendingDrill, json: formatSendingJson, table: formatSendingTable, isPassed: isSendingPassed };
  return await withOwnOptions(words, parseSendingOptions, sendingUsage, drill);
});
