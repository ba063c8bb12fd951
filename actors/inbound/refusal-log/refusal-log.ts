/** Records a batch of refusals as events. The engine deletes them with the events of other mail. */
import type { ActorKind } from '../../../runtime/actor/actor.ts';
import { recordInspection } from '../../mail/inspection-record.ts';
import { type RefusalLogProtocol, refusalLogs } from './protocol.ts';

export const refusalLog: ActorKind<RefusalLogProtocol> = {
  kind: refusalLogs.kind,
  rowVersion: 1,
  command(turn, { refusals }) {
    for (const { id, inspection, detail } of refusals) {
      recordInspection(turn, id, inspection);
      turn.record({ subject: id, kind: inspection.verdict === 'refuse' ? 'refused' : 'deferred', detail });
    }
    return {};
  },
  query: () => null,
};
