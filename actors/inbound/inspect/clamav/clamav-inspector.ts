/** Refuses mail in which clamd finds a virus. Allow lists do not apply, because a trusted sender can be infected too. */
import type { Inspector, Verdict } from '../inspector.ts';
import { backstopMs, type GuardContext, ScannerGuard } from '../scanners/guard.ts';
import { scanWithClamd } from './clamd-client.ts';

export function clamavInspector(context: GuardContext): Inspector {
  const { setting } = context;
  const guard = new ScannerGuard(context, 'clamav');

  async function scan(address: string, bytes: Uint8Array, abandoned: AbortSignal): Promise<Verdict> {
    if (bytes.length > Number(setting('clamav.sizeMax'))) return oversize('larger than clamav.sizeMax');
    const outcome = await guard.run(address, abandoned, ({ signal }) => scanWithClamd(address, bytes, signal));
    if ('failure' in outcome) return outcome.failure;
    const { result } = outcome;
    if (result.kind === 'virus') {
      const reasons = [{ check: 'clamav', result: 'virus', detail: result.name }];
      return { kind: 'refuse', enhanced: '5.7.1', text: `Message contains a virus: ${result.name}`, reasons };
    }
    if (result.kind === 'oversize') return oversize('over a limit of clamd.conf');
    return { kind: 'accept', reasons: [{ check: 'clamav', result: 'clean' }] };
  }

  function oversize(detail: string): Verdict {
    const reasons = [{ check: 'clamav', result: 'oversize', detail }];
    const kind = setting('clamav.onOversize');
    if (kind === 'accept' || kind === 'junk') return { kind, reasons };
    return { kind: 'refuse', enhanced: '5.3.4', text: 'Message is too large to be scanned for viruses', reasons };
  }

  return {
    name: 'clamav',
    get timeoutMs() {
      return backstopMs(context, 'clamav');
    },
    open: () => ({
      data({ bytes }, { signal }) {
        // The scanner may have been turned off since the client connected.
        const address = setting('clamav.address');
        return address === '' ? null : scan(address, bytes, signal);
      },
    }),
  };
}
