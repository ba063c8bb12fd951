/**
 * Limits what one client may do per minute. Each thread counts on its own, because a flood must not cause work for the cluster.
 *
 * A client at a limit gets 421 and loses no mail. Connections that deliver mail are not counted, so a busy honest sender does not
 * reach that limit. A client with too many unknown recipients gets the same reply for every address, so it learns nothing more.
 */
import { clientOf } from '../../../../runtime/base/client-network.ts';
import type { InspectorContext } from '../inspector-row.ts';
import type { Inspector, Verdict } from '../inspector.ts';
import { WindowCounter } from '../window-counter.ts';

const minuteMs = 60_000;

export function rateLimitInspector({ clock, setting }: Pick<InspectorContext, 'clock' | 'setting'>): Inspector {
  function limitOf(name: string, words: string) {
    const counter = new WindowCounter(clock, minuteMs);
    const key = `inbound.${name}PerMinuteMax`;
    return {
      add: (client: string): void => void counter.add(client),
      objection(client: string): Verdict | null {
        const countMax = Number(setting(key));
        if (countMax === 0 || counter.count(client) < countMax) return null;
        const text = `Too many ${words} from your address, try again later`;
        const reasons = [{ check: 'rate', result: name, detail: `${key}=${countMax}` }];
        return { kind: 'tryLater', enhanced: '4.7.0', text, closes: true, reasons };
      },
    };
  }
  const connections = limitOf('connections', 'connections');
  const messages = limitOf('messages', 'messages');
  const unknown = limitOf('unknownRecipients', 'unknown recipients');
  return {
    name: 'rate',
    open({ address }) {
      const client = clientOf(address);
      let isAllowed = false;
      let hasDelivered = false;
      return {
        connect({ findings }) {
          isAllowed = findings.isAllowed === true;
          return isAllowed ? null : connections.objection(client);
        },
        mail() {
          if (isAllowed) return null;
          const objection = unknown.objection(client) ?? messages.objection(client);
          if (objection === null) messages.add(client);
          return objection;
        },
        rcpt: () => (isAllowed ? null : unknown.objection(client)),
        unknownRecipient() {
          if (isAllowed) return null;
          const objection = unknown.objection(client);
          unknown.add(client);
          return objection;
        },
        finished({ disposition }) {
          hasDelivered ||= disposition === 'accepted' || disposition === 'junk';
        },
        close() {
          if (!isAllowed && !hasDelivered) connections.add(client);
        },
      };
    },
  };
}
