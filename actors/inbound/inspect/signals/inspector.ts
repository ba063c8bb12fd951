/** Adds the points of the content signals to the spam score. Later inspectors spare correspondents and users' allowed senders. */
import type { InspectorContext } from '../inspector-row.ts';
import type { Inspector, Verdict } from '../inspector.ts';
import { contentHits } from './detect.ts';
import { withImpersonation } from './impersonation.ts';
import { type Hit, reasonsOf } from './table.ts';

export function signalsInspector({ setting }: Pick<InspectorContext, 'setting'>): Inspector {
  function verdictOf(hits: readonly Hit[]): Verdict | null {
    const reasons = reasonsOf(hits, Number(setting('spam.junkScore')));
    if (reasons.length === 0) return null;
    if (setting('spam.signals') === 'on') return { kind: 'accept', reasons };

    const reported = reasons.map(({ score, ...reason }) => ({
      ...reason,
      detail: `would add ${score}: ${reason.detail}`,
    }));
    return { kind: 'accept', reasons: reported };
  }

  return {
    name: 'signals',
    open: () => ({
      data({ bytes }, { findings }) {
        if (findings.isAllowed === true) return null;
        return verdictOf(withImpersonation(contentHits(bytes), bytes, findings));
      },
    }),
  };
}
